using Pryv.V1;
using Xunit.Abstractions;

namespace EndToEnd.Alerts;

/// <summary>V7: four of five nodes stop responding at once. One returns soon, two return later, and one is removed.</summary>
[Trait("Length", "Long")]
public sealed class LostNodeAlertTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    [Fact]
    public async Task V7_alerts_about_unresponsive_and_removed_nodes_are_sent_and_resolved()
    {
        var (leader, _, _, removed, idle) = (Nodes.Add(), Nodes.Add(), Nodes.Add(), Nodes.Add(), Nodes.Add());
        await FormWithObserversAsync();

        // An observer without an upstream cannot tell the leader, so only its own status shows the alert.
        leader.Pause();
        await AlertAsync("no_upstream", on: idle);
        leader.Resume();
        await EndsAsync("no_upstream", on: idle);

        var fault = leader.PathOf("no-position");
        await StartComponentsAsync(
            Component("notes", $"{Idle}\n{On("n4")}"),
            Component(
                "store",
                $"{Idle}\n{On("[n2, n3]")}\nreplicas: 2\n"
                    + $"hooks: {{ follow: ['true'], promote: ['true'], position: [sh, -c, 'test ! -e {fault} && echo 1'] }}"
            )
        );
        var copies = (await leader.Components.GetComponentAsync(new GetComponentRequest { Name = "store" })).Component.Instances;
        var primary = Nodes.Nodes.Single(node => node.Name == copies.Single(copy => copy.Role == "primary").Node);
        var follower = Nodes.Nodes.Single(node => node.Name == copies.Single(copy => copy.Role == "follower").Node);
        await StartComponentsAsync(Component("web", $"{Idle}\n{On(follower.Name)}"));
        await File.WriteAllTextAsync(fault, "");

        // The leader declares no node dead while so many are silent.
        var silent = new ExpectedAlert("node_unreachable", "node", $"node/{follower.Name}") { Affects = "web" };
        await AddReceiversAsync([silent]);
        Nodes.Others(leader).ToList().ForEach(node => node.Pause());
        await SeeSentAsync(silent);
        follower.Resume();

        await Task.WhenAll(
            SeeResolvedAsync(silent),
            FollowTogetherAsync(
                new("node_dead", "node", "node/n5") { Fix = () => Task.Run(idle.Resume) },
                new("failover_blocked", "instance", "instance/store/0")
                {
                    Fix = () =>
                    {
                        File.Delete(fault);
                        return Task.Run(primary.Resume);
                    },
                },
                new("home_lost", "instance", "instance/notes/0")
                {
                    Cause = async () =>
                    {
                        await AlertAsync("node_dead_with_instances", "node/n4");
                        await RunAsync("node", "decommission", "n4", "--yes");
                    },
                    Fix = async () =>
                    {
                        await ApplyAsync(Component("notes", Idle), "--detach");
                        await RunAsync("component", "forget-data", "notes/0", "--yes");
                    },
                }
            )
        );

        // A removed node cannot tell the leader either.
        removed.Resume();
        await AlertAsync("rejected_by_peer", on: removed);
        (await removed.Cli("leave", "--force", "--yes")).Ok();
        await EndsAsync("rejected_by_peer", on: removed);
    }
}
