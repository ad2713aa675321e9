using EndToEnd.Faults.Lab;
using Xunit.Abstractions;

namespace EndToEnd.Alerts;

/// <summary>V7: alerts about the voters and the election timeout.</summary>
[Trait("Length", "Long")]
public sealed class VoterAlertTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    [LabFact("ip", "python3", "/dev/net/tun")]
    public async Task V7_alerts_about_the_election_timeout_and_two_voters_are_sent_and_resolved()
    {
        var network = Own(new SlowNetwork(2, "1-2=8"));
        var (first, second) = (Nodes.Add(habitat: network.Habitats[0]), Nodes.Add(habitat: network.Habitats[1]));
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        await Nodes.InitAsync();
        await RunAsync(["var", "set", .. PatientSettings]);

        // The second node does not vote, so the short timeout causes no election. Frequent heartbeats speed up the measurement.
        await JoinAsync(second, "auto");
        await RunAsync("var", "set", "pryvd.raft.election_ms=150", "pryvd.raft.heartbeat_ms=20");
        var timing = new ExpectedAlert("election_timeout_low", "cluster", "cluster/timing");
        await AlertAsync(timing.Code);
        await AddReceiversAsync([timing]);
        await SeeSentAsync(timing);
        await RunAsync(["var", "set", "pryvd.raft.heartbeat_ms=100", .. PatientSettings]);

        await Task.WhenAll(
            SeeResolvedAsync(timing),
            FollowTogetherAsync(
                new ExpectedAlert("two_voters", "cluster", "cluster/voters")
                {
                    Cause = async () =>
                    {
                        await LeaveAsync();
                        await JoinAsync(second, "voter");
                    },
                    Fix = LeaveAsync,
                }
            )
        );

        async Task LeaveAsync() => (await second.Cli("leave", "--yes", "--timeout", "90s")).Ok();
    }
}
