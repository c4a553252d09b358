//! The commands of transcript scripts, for any protocol.

use faultlab_sim::{
    Address, ByzantineSigner, CallId, CrashDurability, LieKind, Op, Protocol, Span,
};
use goldenscript::{ArgumentConsumer, Command, Context};

use super::protocol_adapters::{Fallible, Scriptable};
use super::stepped_cluster::{Flight, SteppedCluster};

/// Runs the commands of one script.
pub struct Script<P: Scriptable> {
    cluster: Option<SteppedCluster<P>>,
    /// Number of requests made by each client, indexed by client number minus one.
    calls: Vec<u32>,
}

impl<P: Scriptable> Default for Script<P> {
    fn default() -> Script<P> {
        Script { cluster: None, calls: Vec::new() }
    }
}

impl<P: Scriptable> goldenscript::Runner for Script<P> {
    type Command = Command;

    fn run(&mut self, command: &Command, context: &Context) -> Fallible<String> {
        let mut args = command.consume_args();
        if command.name == "cluster" {
            self.cluster = Some(new_cluster(&mut args)?);
            args.reject_next()?;
            return Ok(String::new());
        }
        if command.name == "request" {
            self.request(&mut args)?;
        } else {
            let cluster = self.cluster.as_mut().ok_or("no cluster yet")?;
            run_on(cluster, &command.name, &mut args)?;
        }
        args.reject_next()?;
        let text = self.cluster.as_mut().map_or_default(SteppedCluster::take_text);
        if context.silent && text.contains("VIOLATED") {
            return Err(format!("a silent command breaks an invariant:\n{text}").into());
        }
        Ok(text)
    }
}

impl<P: Scriptable> Script<P> {
    /// Runs the script command that sends a client request:
    /// `request NODE|all read|write k=KEY [v=VALUE] [client=1] [retry=SERIAL]`
    fn request(&mut self, args: &mut ArgumentConsumer<'_>) -> Fallible<()> {
        let cluster = self.cluster.as_mut().ok_or("no cluster yet")?;
        let nodes = match args.next_pos().ok_or("which node?")? {
            "all" => (1..=cluster.nodes()).collect(),
            node => vec![node_of(node)?],
        };
        let what = args.next_pos().ok_or("read or write?")?;
        let key = args.take_key("k").map(str::parse).transpose()?.ok_or("which k?")?;
        let op = match what {
            "read" => Op::Read { key },
            "write" => Op::Write {
                key,
                value: args.take_key("v").map(str::parse).transpose()?.ok_or("which v?")?,
            },
            _ => return Err("read or write?".into()),
        };
        let client: u16 = args.take_key("client").map(str::parse).transpose()?.unwrap_or(1);
        if self.calls.len() < usize::from(client) {
            self.calls.resize(usize::from(client), 0);
        }
        let made = &mut self.calls[usize::from(client) - 1];
        let (serial, attempt) = match args.take_key("retry").map(str::parse).transpose()? {
            Some(serial) => (serial, 2),
            None => (*made + 1, 1),
        };
        *made = serial.max(*made);
        cluster.request(&nodes, CallId { client: Address::Client(client), serial, attempt }, op);
        Ok(())
    }
}

/// Runs the script command that creates the cluster:
/// `cluster nodes=N [spec="(setting: …)"] [autosync=false] [SWITCH=BOOL]…`
fn new_cluster<P: Scriptable>(args: &mut ArgumentConsumer<'_>) -> Fallible<SteppedCluster<P>> {
    let nodes = args.take_key("nodes").map(str::parse).transpose()?.ok_or("how many nodes?")?;
    let autosync = args.take_key("autosync").map(str::parse).transpose()?.unwrap_or(true);
    let spec = match args.take_key("spec") {
        Some(text) => {
            faultlab_lab::parse::read_ron("spec", text).map_err(|report| report.to_string())?
        }
        None => P::Spec::default(),
    };
    let mut protocol = P::from_spec(nodes, spec);
    while let Some((switch, on)) = args.next_key() {
        if !protocol.set(switch, on.parse()?) {
            return Err(format!("no switch {switch}").into());
        }
    }
    Ok(SteppedCluster::new(protocol, nodes, autosync))
}

fn run_on<P: Scriptable>(
    cluster: &mut SteppedCluster<P>,
    name: &str,
    args: &mut ArgumentConsumer<'_>,
) -> Fallible<()> {
    match name {
        // timeout NODE [NAME]: fires the node's oldest armed timer whose name contains NAME.
        // Without NAME, fires its oldest timeout for an expected message, such as an election
        // timeout
        "timeout" => {
            let node = next_node(args)?;
            let timer = timer_of(cluster, node, args.next_pos())?;
            cluster.timeout(node, timer);
        }
        // deliver [from=NODE] [to=NODE] [kind=NAME] [count=N]: delivers the matching messages in
        // flight, oldest first
        "deliver" => take(cluster, args)?.into_iter().for_each(|flight| cluster.deliver(flight)),
        // delay [from=NODE] [to=NODE] [kind=NAME] [count=N]: moves the matching messages to the end
        // of the queue
        "delay" => {
            let late = take(cluster, args)?;
            cluster.flights.extend(late);
        }
        // duplicate [from=NODE] [to=NODE] [kind=NAME] [count=N]: adds a copy of the matching
        // messages at the end of the queue
        "duplicate" => {
            let twice = take(cluster, args)?;
            cluster.flights.splice(0..0, twice.iter().cloned());
            cluster.flights.extend(twice);
        }
        // drop [from=NODE] [to=NODE] [kind=NAME] [count=N]: discards the matching messages
        "drop" => drop(take(cluster, args)?),
        // lie NODE contrary|value|denial [to=NODE] [kind=NAME] [with=NODE]: forges the node's
        // messages in flight; it may also sign for the colluding node given by `with`
        "lie" => lie(cluster, args)?,
        // stabilize: delivers messages until none is in flight
        "stabilize" => cluster.stabilize(),
        "sync" => cluster.sync(next_node(args)?, true),
        // crash NODE [disk=kept|unsynced|wiped]: crashes a node; `disk` picks the surviving writes
        "crash" => {
            let node = next_node(args)?;
            let mode = durability(args.take_key("disk").unwrap_or("kept"))?;
            cluster.crash(node, mode);
        }
        "restart" => cluster.boot(next_node(args)?),
        // disk NODE …: restarts the node with the given disk contents, in a protocol-specific
        // syntax
        "disk" => {
            let node = next_node(args)?;
            cluster.give_disk(node, P::disk(args)?);
        }
        // partition NODE…: separates these nodes from all others
        "partition" => partition(cluster, args)?,
        // cut NODE NODE: drops all messages from the first node to the second
        "cut" => {
            let (from, to) = (next_node(args)?, next_node(args)?);
            cluster.cut(from, to);
        }
        "heal" => cluster.heal(),
        "wait" => cluster.wait(Span::parse(args.next_pos().ok_or("how long?")?)?),
        "status" => cluster.status(),
        _ => return Err(format!("no command {name}").into()),
    }
    Ok(())
}

fn next_node(args: &mut ArgumentConsumer<'_>) -> Fallible<u16> {
    node_of(args.next_pos().ok_or("which node?")?)
}

fn node_of(text: &str) -> Fallible<u16> {
    let address: Address = text.parse()?;
    address.node().ok_or_else(|| format!("{address} is no node").into())
}

fn durability(name: &str) -> Fallible<CrashDurability> {
    match name {
        "kept" => Ok(CrashDurability::Durable),
        "unsynced" => Ok(CrashDurability::UnsyncedLost),
        "wiped" => Ok(CrashDurability::Wiped),
        other => Err(format!("no disk is {other}").into()),
    }
}

fn lie<P: Scriptable>(
    cluster: &mut SteppedCluster<P>,
    args: &mut ArgumentConsumer<'_>,
) -> Fallible<()> {
    let byzantine = next_node(args)?;
    let says = match args.next_pos().ok_or("which lie?")? {
        "contrary" => LieKind::Opposite,
        "value" => LieKind::Value,
        "denial" => LieKind::Denial,
        other => return Err(format!("no lie is called {other}").into()),
    };
    let to = args.take_key("to").map(node_of).transpose()?;
    let kind = args.take_key("kind");
    let with = args.take_key("with").map(node_of).transpose()?;
    let all = std::iter::once(byzantine).chain(with).map(Address::Node).collect();
    cluster.lie(&ByzantineSigner::new(Address::Node(byzantine), says, all), |flight| {
        flight.from == byzantine
            && to.is_none_or(|to| to == flight.to)
            && kind.is_none_or(|kind| kind == P::describe(&flight.msg).kind.name)
    });
    Ok(())
}

/// Finds the timer that a `timeout` command refers to. Fails if there is none or it is ambiguous.
fn timer_of<P: Scriptable>(
    cluster: &SteppedCluster<P>,
    node: u16,
    name: Option<&str>,
) -> Fallible<P::Timer> {
    let armed = cluster.armed(node);
    let meant = |timer: &&P::Timer| match name {
        Some(name) => P::timer(timer).name.contains(name),
        None => P::timer(timer).awaits,
    };
    let mut found = armed.iter().filter(meant);
    let timer = found.next();
    let called = |timer: &P::Timer| <P as Protocol>::timer(timer).name;
    let alike = found.all(|other| timer.is_none_or(|timer| called(timer) == called(other)));
    match timer {
        Some(timer) if alike => Ok(timer.clone()),
        _ => {
            let names: Vec<&str> = armed.iter().map(called).collect();
            Err(format!("which timer of n{node}? It has armed: {}", names.join(", ")).into())
        }
    }
}

fn partition<P: Scriptable>(
    cluster: &mut SteppedCluster<P>,
    args: &mut ArgumentConsumer<'_>,
) -> Fallible<()> {
    let mut side = Vec::new();
    while let Some(node) = args.next_pos() {
        side.push(node_of(node)?);
    }
    let others = (1..=cluster.nodes()).filter(|node| !side.contains(node));
    for other in others.collect::<Vec<_>>() {
        for node in &side {
            cluster.cut(*node, other);
            cluster.cut(other, *node);
        }
    }
    Ok(())
}

/// Removes and returns the in-flight messages that match the command's filters.
fn take<P: Scriptable>(
    cluster: &mut SteppedCluster<P>,
    args: &mut ArgumentConsumer<'_>,
) -> Fallible<Vec<Flight<P::Msg>>> {
    let from = args.take_key("from").map(node_of).transpose()?;
    let to = args.take_key("to").map(node_of).transpose()?;
    let kind = args.take_key("kind");
    let mut count = args.take_key("count").map(str::parse).transpose()?.unwrap_or(usize::MAX);
    let fits = |flight: &mut Flight<P::Msg>| {
        let fits = count > 0
            && from.is_none_or(|from| from == flight.from)
            && to.is_none_or(|to| to == flight.to)
            && kind.is_none_or(|kind| kind == P::describe(&flight.msg).kind.name);
        count -= usize::from(fits);
        fits
    };
    Ok(cluster.flights.extract_if(.., fits).collect())
}
