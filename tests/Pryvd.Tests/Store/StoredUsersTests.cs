using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Store;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Store;

/// <summary>S9: the removed users of an instance, as its node queries them.</summary>
public sealed class StoredUsersTests : IDisposable
{
    private static readonly InstanceId Core0 = new("core", 0);

    private readonly Folder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void S9_removed_users_are_listed_in_order_with_one_unnamed_row_for_the_pruned_ones()
    {
        using var store = StateStore.Open(_folder.Path);
        var (users, index) = (new StoredUsers(store), 0L);
        Apply(Make.Bootstrap());
        Apply(
            Make.Envelope(envelope =>
                envelope.ReportNode = new ReportNode
                {
                    NodeId = store.Read().State.Nodes.Active.Single().Id.Value,
                    Address = "10.0.0.1:7411",
                    CommandVersion = CommandVersions.Known,
                }
            )
        );
        Apply(
            Make.Envelope(envelope => envelope.RaiseClusterVersion = new RaiseClusterVersion { Version = CommandVersions.Known })
        );
        Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", count: 2)));
        foreach (var name in new[] { "zoe", "ana", "~" })
        {
            Apply(
                Make.Envelope(envelope =>
                    envelope.AddUsers = new AddUsers
                    {
                        Component = "core",
                        Users =
                        {
                            new UserRecord { Name = name, Home = 0 },
                        },
                    }
                )
            );
            Apply(Make.Envelope(envelope => envelope.RemoveUsers = new RemoveUsers { Component = "core", Keys = { name } }));
        }

        var all = users.Removed(Core0, "");
        Assert.Equal(["zoe", "ana", "~"], all.Select(user => user.Name));
        Assert.Equal(["ana", "~"], users.Removed(Core0, all[0].RemovedAt).Select(user => user.Name));

        var old = users.RemovedBefore(long.MaxValue, 2);
        Apply(Make.Envelope(envelope => envelope.RemoveUsers = new RemoveUsers { Former = { old }, FormerBeforeMs = 7 }));
        var remaining = users.Removed(Core0, "");
        Assert.Equal([("", all[1].RemovedAt), ("~", all[2].RemovedAt)], remaining.Select(user => (user.Key, user.RemovedAt)));
        Assert.True(remaining[0].IsUnnamed);

        // A copy that is newer than the pruned removals cannot contain those users, so it does not get the unnamed row.
        Assert.Equal(["~"], users.Removed(Core0, all[1].RemovedAt).Select(user => user.Name));
        Assert.Equal(["~"], users.RemovalsOf("core", "~").Select(user => user.Key));
        Assert.Single(users.RemovedBefore(long.MaxValue, 10));

        void Apply(CommandEnvelope envelope)
        {
            envelope.Version = CommandVersions.Known;
            Assert.Equal("ok", store.ApplyBatch([Make.Entry(++index, envelope)]).Replies[0]!.Code);
        }
    }
}
