using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Guard.Serving;

namespace Pryvd.Guard.Holding;

/// <summary>
/// Freezes instances briefly while a caller copies their files (invariant 13). Used only by the guard's main thread.
/// </summary>
internal sealed class Holds(GuardFolder folder, Runs runs, Inbox inbox, GuardLog log)
{
    private const int Most = 16;
    private const int LongestMs = 60_000;
    private const int StackBytes = 256 << 10;

    /// <summary>Time allowed for finding the processes, before the first one is stopped.</summary>
    private const int SearchMs = 1_000;

    private readonly List<Held> _all = [];

    /// <summary>Sends a deferred reply to a request.</summary>
    public Action<GuardCaller, GuardReply> Answer { get; set; } = (_, _) => { };

    /// <summary>The reply is sent when all processes are stopped.</summary>
    /// <exception cref="GuardException">The instance cannot be frozen now.</exception>
    public void Begin(GuardHold order, GuardCaller caller, ulong id)
    {
        var key = new RunKey(order.Component, order.Ordinal, 0);
        if (!key.IsSound || order.LongestMs is <= 0 or > LongestMs)
        {
            throw new GuardException($"An instance can be paused for 1 to {LongestMs} ms, not for {order.LongestMs} ms.");
        }

        if (_all.Count(held => !held.IsOver) >= Most || _all.Any(held => held.Instance == key && !held.IsOver))
        {
            throw new GuardBusyException($"{key.Instance} is already paused by another request, or too many instances are paused.");
        }

        var alive = runs.Alive.Where(run => run.Key.Instance.Whole == key.Instance).ToList();
        if (alive.Any(run => run.Record.Run.Pid == 0))
        {
            throw new GuardBusyException($"{key.Instance} is currently starting.");
        }

        var living = alive.Where(run => run.Process is not null).ToList();
        var family = new Family(living.ToDictionary(run => run.Record.Run.Pid, run => runs.MarkOf(run.Key)), [.. living.Where(run => run.IsUnit).Select(run => run.Record.Run.Pid)]);
        var held = new Held(key, caller, id, living, new Hold(family, folder.HeldFileOf(key), order.LongestMs));
        _all.Add(held);
        living.ForEach(run => run.Record.Run.HeldUntilBootMs = BootClock.NowMs() + SearchMs + order.LongestMs);
        new Thread(() => Run(held), StackBytes) { Name = $"hold {key.Instance}", IsBackground = true }.Start();
    }

    /// <summary>The reply is sent when the processes have resumed.</summary>
    public void LetGo(GuardCaller caller, ulong request, ulong id)
    {
        var held = _all.Find(held => held.Caller == caller && held.Id == request) ?? throw new GuardException("Nothing is paused for this request.");
        held.LetGoId = id;
        held.Hold.End();
        Finish(held);
    }

    /// <summary>Thaws an instance early, because another operation needs it.</summary>
    public void Break(string component, int ordinal, string reason) =>
        _all.Where(held => held.Instance.Component == component && held.Instance.Ordinal == ordinal).ToList().ForEach(held => held.Hold.End(reason));

    /// <summary>Thaws the instances that a disconnected caller froze, or all if the caller is null.</summary>
    public void EndAll(GuardCaller? caller = null)
    {
        foreach (var held in _all.Where(held => caller is null || held.Caller == caller).ToList())
        {
            held.Hold.End("the caller is gone");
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
            // No thaw request will come, because the freeze failed.
            held.LetGoId ??= 0;
            Answer(held.Caller, new GuardReply { Id = held.Id, Refusal = new GuardRefusal { Message = $"{held.Instance.Instance} could not be paused: {held.Hold.Broken}." } });
        }

        held.Runs.ForEach(run => run.Record.Run.HeldUntilBootMs = BootClock.NowMs());
        log.Say($"{held.Instance.Instance}: {held.Hold.Processes} processes were paused for {held.Hold.HeldMs} ms{(held.Hold.Broken.Length > 0 ? $"; {held.Hold.Broken}" : "")}");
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

        /// <summary>Whether the processes have resumed.</summary>
        public bool IsOver { get; set; }

        /// <summary>Id of the thaw request, or 0 if no caller waits for a reply.</summary>
        public ulong? LetGoId { get; set; }
    }
}
