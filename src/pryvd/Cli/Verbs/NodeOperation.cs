using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Health;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// Shared implementation of the cordon, drain, maintenance and restore commands. Sends one request and prints the result.
/// </summary>
internal static class NodeOperation
{
    /// <summary>The default timeout of a command that may wait until another node has taken a vote.</summary>
    public static readonly TimeSpan HandoverTimeout = QuorumBudget.HandoverTimeout + TimeSpan.FromSeconds(15);

    public static Argument<string> Name() => new("NODE") { Description = "Name or id of the node" };

    public static Option<string> Cause() => new("--cause") { Description = "Reason, recorded in the history", HelpName = "TEXT" };

    public static Option<bool> MayLeave() =>
        new("--may-leave")
        {
            Description = "Allow the data to leave the location to which 'stays_in' in the project's file restricts it",
        };

    public static Option<bool> AcceptLoss() =>
        new("--accept-loss") { Description = "Proceed although the node has the only or newest copy of a project's data" };

    public static Option<bool> Force() => new("--force") { Description = "Proceed although the cluster could lose its quorum" };

    public static Verb Create(
        GlobalOptions globals,
        string action,
        string description,
        string resultText,
        params string[] examples
    )
    {
        var (name, cause) = (Name(), Cause());
        return new Verb(action, description, examples) { name, cause }.WithAction(globals, async call =>
        {
            var node = call.Value(name);
            var reply = await Send(call, action, node, call.Value(cause));
            call.Output.Print(JsonViews.Write(reply), $"{Visible.Sanitize(node)} {resultText}");
        });
    }

    public static Task<WriteReply> Send(
        Call call,
        string action,
        string node,
        string? cause,
        bool acceptLoss = false,
        bool force = false
    ) =>
        call.Write(
            (id, options) =>
                call.Daemon.Nodes.OperateNodeAsync(
                    new OperateNodeRequest
                    {
                        RequestId = id,
                        Node = node,
                        Action = action,
                        Cause = cause ?? "",
                        AcceptLoss = acceptLoss,
                        Force = force,
                    },
                    options
                ),
            action == NodeActions.Maintenance ? HandoverTimeout : null
        );
}
