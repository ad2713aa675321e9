using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Guard.Serving;

namespace Pryvd.Guard.Holding;

/// <summary>Lets instances stand still for a moment, while somebody copies their files (invariant 13). Only the guard's main thread uses this.</summary>
internal sealed class Holds(GuardFolder folder, Runs runs, Inbox inbox, GuardLog log)
{
    private const int Most = 16;
    private const int LongestMs = 60_000;
    private const int StackBytes = 256 << 10;

    /// <summary>To find the processes, before the first one is stopped.</summary>
    private const int SearchMs = 1_000;

    private readonly List<Held> _all = [];

    /// <summary>Sends a late answer to a request.</summary>
    public Action<GuardCaller, GuardReply> Answer { get; set; } = (_, _) => { };

    /// <summary>It is answered when all processes stand still.</summary>
    /// <exception cref="GuardException">The instance cannot be held now.</exception>
    public void Begin(GuardHold order, GuardCaller caller, ulong id)
    {
        var key = new RunKey(order.Component, order.Ordinal, 0);
        if (!key.IsSound || order.LongestMs is <= 0 or > LongestMs)
        {
            throw new GuardException($"An instance stands still for 1 to {LongestMs} ms, not for {order.LongestMs} ms.");
        }

        if (_all.Count(held => !held.IsOver) >= Most || _all.Any(held => held.Instance == key && !held.IsOver))
        {
            throw new GuardBusyException($"{key.Instance} is held by somebody else just now, or too many others are.");
        }

        var alive = runs.Alive.Where(run => run.Key.Instance.Whole == key.Instance).ToList();
        if (alive.Any(run => run.Record.Run.Pid == 0))
        {
            throw new GuardBusyException($"{key.Instance} is just being started.");
        }

        var living = alive.Where(run => run.Process is not null).ToList();
        var family = new Family(living.ToDictionary(run => run.Record.Run.Pid, run => runs.MarkOf(run.Key)), [.. living.Where(run => run.IsUnit).Select(run => run.Record.Run.Pid)]);
        var held = new Held(key, caller, id, living, new Hold(family, folder.HeldFileOf(key), order.LongestMs));
        _all.Add(held);
        living.ForEach(run => run.Record.Run.HeldUntilBootMs = BootClock.NowMs() + SearchMs + order.LongestMs);
        new Thread(() => Run(held), StackBytes) { Name = $"hold {key.Instance}", IsBackground = true }.Start();
    }

    /// <summary>It is answered when they go on.</summary>
    public void LetGo(GuardCaller caller, ulong request, ulong id)
    {
        var held = _all.Find(held => held.Caller == caller && held.Id == request) ?? throw new GuardException("Nothing is held for this request.");
        held.LetGoId = id;
        held.Hold.End();
        Finish(held);
    }

    /// <summary>Lets an instance go with which something else happens now.</summary>
    public void Break(string component, int ordinal, string reason) =>
        _all.Where(held => held.Instance.Component == component && held.Instance.Ordinal == ordinal).ToList().ForEach(held => held.Hold.End(reason));

    /// <summary>Lets go what a caller held that is gone, or all.</summary>
    public void EndAll(GuardCaller? caller = null)
    {
        foreach (var held in _all.Where(held => caller is null || held.Caller == caller).ToList())
        {
            held.Hold.End("nobody waited for the end any more");
            held.LetGoId ??= 0;
            Finish(held);
        }
    }

    private void Run(Held held)
    {
        var wasHeld = false;
        try
        {
            held.Hold.Run(() =>
            {
                wasHeld = true;
                inbox.Leave(() => Answer(held.Caller, ReplyOf(held, held.Id)));
            });
        }
        catch (Exception failure)
        {
            held.Hold.End(failure.Message);
        }

        inbox.Leave(() => End(held, wasHeld));
    }

    private void End(Held held, bool wasHeld)
    {
        held.IsOver = true;
        if (!wasHeld)
        {
            // Nobody can let go what was never held.
            held.LetGoId ??= 0;
            Answer(held.Caller, new GuardReply { Id = held.Id, Refusal = new GuardRefusal { Message = $"{held.Instance.Instance} could not be held: {held.Hold.Broken}." } });
        }

        held.Runs.ForEach(run => run.Record.Run.HeldUntilBootMs = BootClock.NowMs());
        log.Say($"{held.Instance.Instance}: {held.Hold.Processes} processes stood still for {held.Hold.HeldMs} ms{(held.Hold.Broken.Length > 0 ? $"; {held.Hold.Broken}" : "")}");
        Finish(held);
    }

    private void Finish(Held held)
    {
        if (held is { IsOver: true, LetGoId: { } id } && _all.Remove(held) && id != 0)
        {
            Answer(held.Caller, ReplyOf(held, id));
        }
    }

    private static GuardReply ReplyOf(Held held, ulong id) =>
        new() { Id = id, Held = new GuardHeld { Processes = held.Hold.Processes, HeldMs = held.Hold.HeldMs, Broken = held.Hold.Broken } };

    private sealed class Held(RunKey instance, GuardCaller caller, ulong id, List<Run> runs, Hold hold)
    {
        public RunKey Instance => instance;

        public GuardCaller Caller => caller;

        public ulong Id => id;

        public List<Run> Runs => runs;

        public Hold Hold => hold;

        /// <summary>Whether its processes go on.</summary>
        public bool IsOver { get; set; }

        /// <summary>The request that let them go; 0 when nobody waits for the answer.</summary>
        public ulong? LetGoId { get; set; }
    }
}
