using Microsoft.Extensions.Logging.Abstractions;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;
using Pryvd.Sessions;
using Pryvd.Store;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Sessions;

/// <summary>R16: an unexpected exception blocks only one task and does not stop the daemon.</summary>
public sealed class FaultsTests
{
    private readonly Faults _faults = new(NullLogger.Instance, TimeProvider.System);

    [Fact]
    public async Task Work_that_fails_begins_anew_and_is_named_meanwhile()
    {
        var (ended, failed) = (new TaskCompletionSource(), new TaskCompletionSource());
        var kept = _faults.KeepAsync("counting", () =>
        {
            failed.TrySetResult();
            throw new FormatException("no number");
        }, ended.Task);

        await failed.Task;
        await Within.UntilAsync(() => _faults.Now.Count == 1);
        Assert.Equal(("counting", "no number"), Assert.Single(_faults.Now));
        Assert.False(kept.IsCompleted);
        ended.SetResult();
        await Assert.ThrowsAsync<FormatException>(() => kept);
    }

    [Fact]
    public async Task What_leaves_nothing_to_rely_on_ends_the_daemon()
    {
        await Assert.ThrowsAsync<StoreException>(() => _faults.KeepAsync("storing", () => throw new StoreException("damaged"), new TaskCompletionSource().Task));
        Assert.Empty(_faults.Now);
    }

    [Fact]
    public void A_command_that_a_fault_keeps_from_being_applied_is_refused_and_changes_nothing()
    {
        var records = MakeRunning.Cluster(1).Raised();
        records.Apply(MakeRunning.Put(MakeRunning.Spec("core", count: 3)));
        var command = new EntryCommand(records.Applied.Next(), Make.Envelope(envelope => envelope.RemoveUsers = new RemoveUsers { Component = "core", Keys = { "ana" } }));

        var outcome = new CommandApplier().Apply(records.State, new BrokenRecords(new KeyNotFoundException("ana")), command);
        Assert.IsType<KeyNotFoundException>(outcome.Fault);
        Assert.Equal(ReplyCodes.Invalid, outcome.Reply.Code);
        Assert.Same(records.State.Running, outcome.After.Running);

        // An unreadable row affects only this node, which must stop rather than diverge from the others.
        Assert.Throws<RowDamageException>(() => new CommandApplier().Apply(records.State, new BrokenRecords(new RowDamageException("damaged")), command));
    }

    private sealed class BrokenRecords(Exception failure) : IRecords
    {
        public long EventCount => 0;

        public CommandReply? FindReply(RequestId id) => null;

        public User? FindUser(string component, string key) => throw failure;

        public KeptEvent? OldestEvent(int number) => null;

        public RequestId? OldestRequest(int number) => null;
    }
}
