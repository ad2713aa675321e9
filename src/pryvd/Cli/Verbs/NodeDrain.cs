using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Verbs;

internal static class NodeDrain
{
    public static Verb Create(GlobalOptions globals)
    {
        var (name, cause) = (NodeOperation.Name(), NodeOperation.Cause());
        var detach = new Option<bool>("--detach")
        {
            Description = "Do not wait until all movable instances have left [default: wait 5m, or --timeout]",
        };
        var acceptLoss = NodeOperation.AcceptLoss();
        var force = NodeOperation.Force();
        force.Description = "Move instances although they would not start again, or others of their component do not serve";
        return new Verb(
            "drain",
            "Empty a node: stop placing new instances on it, and move its movable instances to other nodes, one "
                + "instance of each component at a time",
            "pryvd node drain n2 --cause 'new disk'",
            "pryvd node drain n2 --timeout 20m"
        )
        {
            name,
            cause,
            detach,
            acceptLoss,
            force,
        }.WithAction(globals, async call =>
        {
            var node = call.Value(name);

            // List the instances before the drain starts, because some may leave before the first poll.
            var before = call.Value(detach) ? [] : await InstancesOn.Node(call, node);
            var reply = await NodeOperation.Send(
                call,
                "drain",
                node,
                call.Value(cause),
                call.Value(acceptLoss),
                call.Value(force)
            );
            var stays = call.Value(detach) ? [] : await Wait(call, node, before, reply, call.Value(force));
            var json = JsonViews.Write(reply);
            json["stays"] = new JsonArray([.. stays.Select(id => JsonValue.Create(id))]);
            call.Output.Print(json, ResultText(Visible.Sanitize(node), call.Value(detach), stays));
        });
    }

    /// <summary>
    /// Waits for the node's drain to finish. The drain runs as a cluster job, unless a node in the cluster is too old to support
    /// jobs.
    /// </summary>
    private static async Task<IReadOnlyList<string>> Wait(
        Call call,
        string node,
        IReadOnlyList<Instance> before,
        WriteReply reply,
        bool isForced
    )
    {
        var job = reply.Versions is [var number] ? number : 0;
        var end = job == 0 ? Task.CompletedTask : new JobFollow(call, job, isQuiet: true).RunToEnd();
        var wait = new DrainWait(call, node, before, job, end);
        var leaving = wait.Run();
        try
        {
            await await Task.WhenAny(leaving, end);
            await Task.WhenAll(leaving, end);
        }
        catch (Exception) when (call.Stop.IsCancellationRequested)
        {
            // On Ctrl-C, wait for the task that displays the job's progress, so that it can tell the user that the job continues
            // in the cluster.
            await end.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        if (wait.Failed is { } failed && !isForced)
        {
            throw CliException.Failed(
                $"The node is drained, but {failed.Id} has failed on {failed.Node}: {failed.Detail}",
                $"see '{Suggestion.Explain.For(failed.Id)}'; 'pryvd node restore {node}' lets it move back"
            );
        }

        wait.Unhealthy.ToList().ForEach(line => Report.Note(call.Terminal, $"not healthy yet: {line}"));
        if (await InstancesOn.MirroredTo(call, node) is { Count: > 0 } mirrored)
        {
            Report.Note(
                call.Terminal,
                $"{node} keeps the standby of {string.Join(", ", mirrored.Select(instance => instance.Id))}. Before you remove the "
                    + $"machine, run 'pryvd node cordon {node}' and drain it again."
            );
        }

        return await leaving;
    }

    private static string ResultText(string node, bool isDetached, IReadOnlyList<string> stays)
    {
        var end = "'pryvd node restore' ends the drain.";
        if (isDetached)
        {
            return $"{node} is being drained; 'pryvd ps' shows where its instances are; {end}";
        }

        if (stays.Count == 0)
        {
            return $"{node} is drained: no instances are left on it; {end}";
        }

        return $"{node} is drained, except for instances that have data on it or are not running: "
            + $"{string.Join(", ", stays.Select(Visible.Sanitize))}; 'pryvd move' moves an instance with its "
            + $"data, {end}";
    }
}
