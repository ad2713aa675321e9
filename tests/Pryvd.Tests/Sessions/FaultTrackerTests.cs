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
public sealed class FaultTrackerTests
{
    private readonly FaultTracker _faults = new(NullLogger.Instance, TimeProvider.System);

    [Fact]
    public async Task Work_that_throws_is_restarted_and_reported_in_the_meantime()
    {
        var (ended, failed) = (new TaskCompletionSource(), new TaskCompletionSource());
        var supervised = _faults.RunWithRestartAsync(
            "counting",
            () =>
            {
                failed.TrySetResult();
                throw new FormatException("no number");
            },
            ended.Task
        );

        await failed.Task;
        await Within.UntilAsync(() => _faults.Active.Count == 1);
        Assert.Equal(("counting", "no number"), Assert.Single(_faults.Active));
        Assert.False(supervised.IsCompleted);
        ended.SetResult();
        await Assert.ThrowsAsync<FormatException>(() => supervised);
    }

    [Fact]
    public async Task A_store_failure_stops_the_daemon()
    {
        await Assert.ThrowsAsync<StoreException>(() =>
            _faults.RunWithRestartAsync("storing", () => throw new StoreException("damaged"), new TaskCompletionSource().Task)
        );
        Assert.Empty(_faults.Active);
    }

    [Fact]
    public void A_command_that_throws_while_being_applied_is_refused_and_changes_nothing()
    {
        var records = ComponentCommandBuilder.Cluster(1).WithLatestVersion();
        records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", count: 3)));
        var command = new EntryCommand(
            records.Applied.Next(),
            Make.Envelope(envelope => envelope.RemoveUsers = new RemoveUsers { Component = "core", Keys = { "ana" } })
        );

        var outcome = new CommandApplier().Apply(records.State, new BrokenRecords(new KeyNotFoundException("ana")), command);
        Assert.IsType<KeyNotFoundException>(outcome.Fault);
        Assert.Equal(ReplyCodes.Invalid, outcome.Reply.Code);
        Assert.Same(records.State.Running, outcome.After.Running);

        // An unreadable row affects only this node, which must stop rather than diverge from the others.
        Assert.Throws<RowDamageException>(() =>
            new CommandApplier().Apply(records.State, new BrokenRecords(new RowDamageException("damaged")), command)
        );
    }

    private sealed class BrokenRecords(Exception failure) : IRecords
    {
        public long EventCount => 0;

        public CommandReply? FindReply(RequestId id) => null;

        public User? FindUser(string component, string key) => throw failure;

        public RetainedEvent? OldestEvent(int number) => null;

        public RequestId? OldestRequest(int number) => null;
    }
}
