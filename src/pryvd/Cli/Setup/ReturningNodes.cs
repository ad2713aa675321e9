using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Guard;
using Pryvd.Hosting;

namespace Pryvd.Cli.Setup;

/// <summary>Takes back the machines without which the cluster was recovered. They keep their identities and their data.</summary>
/// <param name="status">The status of the cluster.</param>
internal sealed class ReturningNodes(Call call, MachineSetup setup, StatusReply status)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly List<NewNode> _nodes = [.. setup.Nodes.Where(node => Includes(node.Survey, status))];

    /// <summary>The lines for the confirmation prompt.</summary>
    public string Warning =>
        string.Concat(
            _nodes
                .Where(node => HasOldLog(node.Survey, status))
                .Select(node =>
                    $"The cluster was recovered without {node.Name}. Its projects stop, and its log is set aside. Its data is kept.\n"
                )
        );

    /// <summary>Whether the machine is a node of the cluster that has to rejoin, or is doing so.</summary>
    public static bool Includes(MachineSurvey machine, StatusReply status) =>
        machine.ClusterId == status.ClusterId && (machine.IsRejoining || HasOldLog(machine, status));

    /// <exception cref="CliException">A node has not rejoined in time.</exception>
    public async Task RejoinAsync()
    {
        var marker = Sessions.DataFolder.Create(GuardOptions.DefaultDataDir, identityPath: null).SupersededPath;
        foreach (var node in _nodes)
        {
            setup.Report(node.Machine.Host, "rejoining the cluster");
            if (HasOldLog(node.Survey, status))
            {
                await node.Machine.RunAsync("set the old log aside", MarkScript(marker, node.Survey.Epoch));
            }

            await WaitUntilJoinedAsync(node);
        }
    }

    private static bool HasOldLog(MachineSurvey machine, StatusReply status) => machine.Epoch > 0 && machine.Epoch < status.Epoch;

    /// <summary>The node may have rejoined by itself while the command waited for the confirmation.</summary>
    private static string MarkScript(string marker, long epoch) =>
        $"""
            pryvd status -o json | grep -qE '"epoch": ?{epoch}\b' || exit 0
            touch {marker}
            sync {marker} {GuardOptions.DefaultDataDir}
            systemctl restart pryvd.service
            """;

    private async Task WaitUntilJoinedAsync(NewNode node)
    {
        var deadline = Deadline.In(call.LongTimeout);
        while (true)
        {
            var nodes = await call.Read(read => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), read));
            if (nodes.Nodes.Any(known => known.Name == node.Name && HasJoined(known)))
            {
                return;
            }

            if (deadline.IsExpired)
            {
                throw CliException.Failed(
                    Visible.Sanitize($"{node.Name} has not rejoined. 'pryvd status' on that machine shows why."),
                    MachineSetup.RunAgain
                );
            }

            await Task.Delay(PollInterval, call.Terminal.Clock, call.Stop);
        }
    }

    private static bool HasJoined(Node node) =>
        node.State is not ("dead" or "unreachable" or "commissioning" or "decommissioned");
}
