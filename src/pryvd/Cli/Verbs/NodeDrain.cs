using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;

namespace Pryvd.Cli.Verbs;

internal static class NodeDrain
{
    public static Verb Create(Kit kit)
    {
        var (name, cause) = (NodeOperation.Name(), NodeOperation.Cause());
        var detach = new Option<bool>("--detach") { Description = "Do not wait until all that may go has gone [default: wait 5m, or --timeout]" };
        var acceptLoss = NodeOperation.AcceptLoss();
        return new Verb(
            "drain", "Empty a node: it gets nothing new, and what may run elsewhere goes there, one instance of a component at a time",
            "pryvd node drain n2 --cause 'new disk'", "pryvd node drain n2 --timeout 20m") { name, cause, detach, acceptLoss }
        .Does(kit, async call =>
        {
            var node = call.Value(name);

            // Something may have left before the first look at what becomes of it.
            var before = call.Value(detach) ? [] : await InstancesOn.Node(call, node);
            var reply = await NodeOperation.Ask(call, "drain", node, call.Value(cause), call.Value(acceptLoss));
            var stays = call.Value(detach) ? [] : await Wait(call, node, before, reply);
            var json = Shapes.Write(reply);
            json["stays"] = new JsonArray([.. stays.Select(id => JsonValue.Create(id))]);
            call.Output.Print(json, Said(Visible.Of(node), call.Value(detach), stays));
        });
    }

    /// <summary>The cluster drains as a job, unless one of its nodes is too old for that.</summary>
    private static async Task<IReadOnlyList<string>> Wait(Call call, string node, IReadOnlyList<Instance> before, WriteReply reply)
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
            // The other one says that the job goes on.
            await end.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        wait.Unwell.ToList().ForEach(line => Report.Note(call.Terminal, $"not well yet: {line}"));
        return await leaving;
    }

    private static string Said(string node, bool isDetached, IReadOnlyList<string> stays)
    {
        var end = "'pryvd node restore' ends that.";
        return isDetached ? $"{node} is being drained; 'pryvd component list' shows where its instances are; {end}"
            : stays.Count == 0 ? $"{node} is drained: nothing is left there; {end}"
            : $"{node} is drained; what waits for its home or does not run stays there: {string.Join(", ", stays.Select(Visible.Of))}; 'pryvd component move' takes it to another node with its data, {end}";
    }
}
