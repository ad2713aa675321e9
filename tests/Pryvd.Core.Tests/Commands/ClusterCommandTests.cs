using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;

namespace Pryvd.Tests.Commands;

/// <summary>
/// M11, M13, O6 and invariant 5: tests cluster versions, epochs, request ids, and the retention limits of events.
/// </summary>
public sealed class ClusterCommandTests
{
    private readonly MemoryRecords records = new(retainedRequests: 20);

    public ClusterCommandTests() => records.Apply(Make.Bootstrap());

    [Fact]
    public void A_cluster_is_bootstrapped_once_and_accepts_no_command_before_that()
    {
        Assert.Equal(ReplyCodes.Conflict, records.Apply(Make.Bootstrap()).Code);
        Assert.Equal(ReplyCodes.Invalid, new MemoryRecords().Apply(Make.Set("cluster", "a", "1")).Code);
        Assert.Equal(NodeState.Ready, records.State.Nodes.FindActive("n1")!.State);
    }

    [Fact]
    public void The_clusters_version_only_goes_up() =>
        Assert.Equal(
            ReplyCodes.Conflict,
            records.Apply(Make.Envelope(envelope => envelope.RaiseClusterVersion = new RaiseClusterVersion { Version = 1 })).Code
        );

    [Fact]
    public void A_cluster_version_above_what_is_known_is_a_newer_command()
    {
        var raise = Make.Envelope(envelope =>
            envelope.RaiseClusterVersion = new RaiseClusterVersion { Version = CommandVersions.Known + 1 }
        );
        Assert.Equal(CommandVersions.Known + 1, new EntryCommand(records.Applied.Next(), raise).CheckVersion()!.Needs);
    }

    [Fact]
    public void A_new_epoch_makes_the_lost_nodes_unreachable_and_later_events_higher()
    {
        var before = records.LastEvent.Position;
        var beginEpoch = Make.Envelope(envelope =>
            envelope.BeginEpoch = new BeginEpoch { Epoch = 2, LostNodes = { "id1", "unknown" } }
        );
        Assert.Equal(ReplyCodes.Ok, records.Apply(beginEpoch).Code);
        Assert.Equal(NodeState.Unreachable, records.State.Nodes.FindActive("n1")!.State);
        Assert.Equal(2, records.LastEvent.Position.Epoch.Value);
        Assert.True(records.LastEvent.Position > before);
        Assert.Equal(ReplyCodes.Conflict, records.Apply(beginEpoch).Code);
    }

    [Fact]
    public void Time_can_be_set_back_once_all_nodes_support_it_but_never_forward()
    {
        var ahead = Make.StartMs + (400 * Day);
        records.Apply(Make.Set("cluster", "a", "1").At(ahead));
        Assert.Equal(ReplyCodes.Conflict, records.Apply(SetBack(Make.StartMs)).Code);

        Raise(ahead);
        Assert.Equal(ReplyCodes.Conflict, records.Apply(SetBack(ahead + 1)).Code);
        Assert.Equal(ReplyCodes.Ok, records.Apply(SetBack(Make.StartMs)).Code);

        Assert.Equal(("cluster.time", Make.StartMs), (records.LastEvent.Kind, records.LastEvent.TimeMs));
        records.Apply(Make.Set("cluster", "a", "2").At(Make.StartMs + 1));
        Assert.Equal(Make.StartMs + 1, records.LastEvent.TimeMs);
    }

    [Fact]
    public void Tokens_keep_their_remaining_lifetime_when_time_is_set_back()
    {
        var ahead = Make.StartMs + (400 * Day);
        records.Apply(Token("before", Make.StartMs + 1_000).At(Make.StartMs));
        records.Apply(Token("over", ahead + 1_000).At(ahead));
        records.Apply(Token("good", ahead + 9_000).At(ahead));
        Raise(ahead + 5_000);
        records.Apply(SetBack(Make.StartMs));

        Assert.Equal(
            ["usable", "usable", "expired"],
            new[] { "before", "good", "over" }.Select(id => records.State.Tokens[id].StateAt(Make.StartMs))
        );
        Assert.Equal(Make.StartMs + 4_000, records.State.Tokens["good"].ExpiresMs);
    }

    [Fact]
    public void Events_dated_in_the_future_age_from_when_time_was_set_back()
    {
        records.Apply(Make.Set("cluster", "a", "1").At(Make.StartMs + (400 * Day)));
        Raise(Make.StartMs);
        records.Apply(SetBack(Make.StartMs));
        records.Apply(Make.Set("cluster", "a", "2").At(Make.StartMs + (6 * Day)));
        Assert.Contains(records.Events, item => item.TimeMs > Make.StartMs + (300 * Day));
        records.Apply(Make.Set("cluster", "a", "3").At(Make.StartMs + (8 * Day)));
        Assert.DoesNotContain(records.Events, item => item.TimeMs > Make.StartMs + (300 * Day));
    }

    private const long Day = 86_400_000;

    private void Raise(long timeMs)
    {
        records.Apply(
            Make.Envelope(envelope =>
                envelope.ReportNode = new ReportNode
                {
                    NodeId = "id1",
                    Address = "10.0.0.1:7411",
                    CommandVersion = FeatureVersions.TimeCorrection,
                }
            )
        );
        Assert.Equal(
            ReplyCodes.Ok,
            records
                .Apply(
                    Make.Envelope(envelope =>
                            envelope.RaiseClusterVersion = new RaiseClusterVersion { Version = FeatureVersions.TimeCorrection }
                        )
                        .At(timeMs)
                )
                .Code
        );
    }

    private static CommandEnvelope SetBack(long timeMs) =>
        Make.Envelope(envelope => envelope.SetTimeBack = new SetTimeBack { TimeMs = timeMs });

    private static CommandEnvelope Token(string id, long expiresMs) =>
        Make.Envelope(envelope =>
            envelope.CreateToken = new CreateToken
            {
                Id = id,
                Hash = Google.Protobuf.ByteString.CopyFrom(new byte[32]),
                Role = "auto",
                ExpiresMs = expiresMs,
            }
        );

    [Fact]
    public void A_lowered_dead_timeout_is_remembered_until_it_is_settled_and_a_raised_one_is_not()
    {
        records.Apply(Make.Set("cluster", "pryvd.dead_timeout_ms", "20000"));
        Assert.Equal(0, records.State.Cluster!.PreviousDeadTimeoutMs);
        records.Apply(Make.Set("cluster", "pryvd.dead_timeout_ms", "2000"));
        Assert.Equal(20_000, records.State.Cluster!.PreviousDeadTimeoutMs);
        records.Apply(Make.Set("cluster", "pryvd.dead_timeout_ms", "10000"));
        records.Apply(Make.Delete("cluster", "pryvd.dead_timeout_ms"));
        Assert.Equal(20_000, records.State.Cluster!.PreviousDeadTimeoutMs);

        Assert.Equal(ReplyCodes.Conflict, records.Apply(Settle(10_000)).Code);
        Assert.Equal(ReplyCodes.Ok, records.Apply(Settle(20_000)).Code);
        Assert.Equal(0, records.State.Cluster!.PreviousDeadTimeoutMs);
        Assert.Equal(
            ("cluster.dead_timeout", "20000", "5000"),
            (records.LastEvent.Kind, records.LastEvent.Old, records.LastEvent.New)
        );

        static CommandEnvelope Settle(int previousMs) =>
            Make.Envelope(envelope => envelope.SettleDeadTimeout = new SettleDeadTimeout { FormerMs = previousMs });
    }

    [Fact]
    public void A_retried_request_gets_the_same_rejection()
    {
        var conflict = Make.Set("cluster", "k", "1", ifVersion: 4).With(Make.RequestId(1), 1);
        var first = records.Apply(conflict);
        records.Apply(Make.Set("cluster", "k", "1"));
        Assert.Equal(first, records.Apply(conflict));
    }

    [Fact]
    public void A_request_older_than_the_kept_replies_is_never_applied()
    {
        var old = Make.Set("cluster", "old", "1").With(Make.RequestId(1), 1);
        for (var i = 0; i < 30; i++)
        {
            records.Apply(Make.Set("cluster", "k", "1").With(Make.RequestId(100 + i), records.Applied.Value));
        }

        Assert.Equal(ReplyCodes.OutcomeUnknown, records.Apply(old).Code);
        Assert.Equal(ReplyCodes.OutcomeUnknown, records.Apply(old.With(Make.RequestId(2), 1_000)).Code);
        Assert.Null(records.State.Vars.Find(new VarName(VarScope.Cluster, "old")));
        Assert.InRange(records.Rows[Pryvd.Model.Rows.Tables.Requests].Count, 20, 22);
    }

    [Fact]
    public void A_malformed_request_id_is_refused() =>
        Assert.Equal(ReplyCodes.Invalid, records.Apply(Make.Set("cluster", "k", "1").With("xyz", 1)).Code);

    [Fact]
    public void An_impossible_timestamp_is_rejected_and_does_not_advance_the_time()
    {
        Assert.Equal(ReplyCodes.Invalid, records.Apply(Make.Set("cluster", "k", "1").At(long.MaxValue)).Code);
        Assert.Equal(Make.StartMs, records.State.TimeMs);
    }

    [Fact]
    public void Events_beyond_the_maximum_count_are_pruned_oldest_first_and_the_gap_is_recorded()
    {
        records.Apply(Make.Set("cluster", "pryvd.events.max_count", "10"));
        for (var i = 0; i < 30; i++)
        {
            records.Apply(Make.Set("cluster", "k", i.ToString()));
        }

        Assert.Equal(10, records.EventCount);
        Assert.True(records.State.EventsPrunedTo < records.Events[0].Position);
        Assert.Equal(records.Events[0].Position.Index.Previous(), records.State.EventsPrunedTo.Index);
    }

    [Fact]
    public void Events_beyond_the_maximum_age_are_pruned()
    {
        records.Apply(Make.Set("cluster", "k", "1"));
        records.Apply(Make.Set("cluster", "k", "2").At(Make.StartMs + (169L * 3_600_000)));
        Assert.Single(records.Events);
        Assert.Equal("2", records.LastEvent.New);
    }
}
