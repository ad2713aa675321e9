using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Enables or disables the private network. First checks the nodes, shows the consequences and asks for confirmation.
/// </summary>
internal static class NetworkChange
{
    private const int MaxListed = 30;
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(40);

    /// <exception cref="CliException">A check failed, or the operator declined. Nothing was changed.</exception>
    public static async Task<TestNetworkReply> ApplyAsync(Call call, bool yes, TestNetworkRequest request)
    {
        var plan = await call.Once(options => call.Daemon.Network.TestNetworkAsync(request, options), TestTimeout);
        if (plan.Problems.Count > 0)
        {
            Report.Errors(call.Terminal, plan.Problems);
            throw CliException.Failed(
                "The nodes are not ready for the private network; nothing was changed.",
                "fix the problems and run the command again"
            );
        }

        if (!plan.Changes)
        {
            return plan;
        }

        var lines = Consequences(plan, request.Enabled).ToList();
        foreach (var line in lines)
        {
            await call.Terminal.Error.WriteLineAsync(Visible.Sanitize(line));
        }

        var summary = request.Enabled ? "The private network will be turned on." : "The private network will be turned off.";
        await Question.Confirm(call, yes || lines.Count == 0, summary);
        var change = new SetNetworkRequest { Enabled = request.Enabled, Settings = plan.Settings };
        await call.Write(change, options => call.Daemon.Network.SetNetworkAsync(change, options));
        return plan;
    }

    private static IEnumerable<string> Consequences(TestNetworkReply plan, bool enables)
    {
        var ports = plan.Ports.Select(port => $"{port.Instance} {port.Name}: {NetworkText.NumberOf(port)} on {port.Node}");
        var heading = enables
            ? "These ports close, except within the private network. To keep a port open, give it 'public: true' first:"
            : "These ports open on the addresses of their nodes:";
        string[] names = enables ? [] : ["Names such as NAME.internal stop working, and traffic is no longer encrypted."];
        return Section(heading, [.. ports])
            .Concat(Section("These instances restart, because they use an address that changes:", [.. plan.Restarts]))
            .Concat(names);
    }

    private static IEnumerable<string> Section(string heading, List<string> items)
    {
        string[] more = items.Count > MaxListed ? [$"and {items.Count - MaxListed} more"] : [];
        return items.Count == 0 ? [] : items.Take(MaxListed).Concat(more).Select(item => "  " + item).Prepend(heading);
    }
}
