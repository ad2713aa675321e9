using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Printing;
using Pryvd.Model;

namespace Pryvd.Cli.Calling;

/// <summary>Makes the cluster run what files say, or what a component was before: shows what changes, asks, applies it, and waits until all is healthy.</summary>
/// <param name="given">Without files when a former version is wanted.</param>
/// <param name="former">Null for files.</param>
internal sealed class Applying(Call call, ComponentFiles given, FormerVersion? former = null)
{
    /// <summary>What changes around a run its node finds out a moment later.</summary>
    public static readonly TimeSpan ToldWithin = TimeSpan.FromSeconds(1);

    /// <param name="yes">Nobody is asked.</param>
    /// <param name="isDetached">It is not waited for.</param>
    /// <param name="ifVersion">That the one component must have; null for the one that the plan was shown for.</param>
    public async Task Run(bool yes, bool isDetached, long? ifVersion)
    {
        var plan = await Plan();
        if (!yes)
        {
            await Ask(plan);
        }

        await new ArtifactUpload(call).Give(given.Uploads);
        await given.Secrets.GiveAsync(call);
        var reply = await Apply(plan, ifVersion);
        if (yes)
        {
            Show(ComponentText.Lines(reply.Components).Concat(given.Secrets.Lines).Concat(ComponentText.Steps(plan)).Concat(ComponentText.Notes(plan)));
        }

        var wait = new HealthyWait(call)
        {
            Lasting = reply.Components.Any(IsToldLater) ? ToldWithin : TimeSpan.Zero,
            New = reply.Components.Where(diff => diff.Change == "new").Select(diff => diff.Name).ToHashSet(StringComparer.Ordinal),
        };
        var found = isDetached ? [] : await wait.Run(reply.Components.Zip(reply.Versions).ToDictionary(item => item.First.Name, item => item.Second));
        var isRunning = found.Any(component => !component.Stopped);
        var isHealthy = wait.Held.Count == 0 && isRunning;
        Show(isHealthy ? await given.Secrets.ForgetAsync(call) : []);
        call.Output.Print(Shape(reply, isHealthy), Summary(reply, isDetached, isRunning, wait.Held));
        foreach (var component in call.Output.IsJson ? [] : found.Where(component => component.Instances.Any(instance => instance.NextRunMs > 0)))
        {
            Report.Note(call.Terminal, $"{component.Name} runs next at {call.Output.Time(component.Instances.Where(instance => instance.NextRunMs > 0).Min(instance => instance.NextRunMs))}; 'pryvd component trigger {component.Name}' runs it now.");
        }
    }

    public static JsonObject Shape(ApplyComponentsReply reply, bool isHealthy) => new()
    {
        ["index"] = reply.Index,
        ["components"] = JsonText.Array(reply.Components.Zip(reply.Versions), item =>
        {
            var json = ComponentShapes.Diff(item.First);
            json["version"] = item.Second;
            return json;
        }),
        ["healthy"] = isHealthy,
    };

    private async Task<PlanComponentsReply> Plan()
    {
        var request = new PlanComponentsRequest { Files = { given.Files }, Former = former };
        return given.Secrets.Without(await call.Read(options => call.Daemon.Components.PlanComponentsAsync(request, options)));
    }

    private async Task Ask(PlanComponentsReply plan)
    {
        Show(ComponentText.Lines(plan).Concat(given.Secrets.Lines));
        if (ComponentText.Changes(plan) || plan.ReturnsData || given.Secrets.Values.Count > 0)
        {
            await Question.Confirm(call, yes: false, "The cluster will make these changes.");
        }
    }

    /// <summary>Somebody who was faster is not overruled: what was shown would not be what is done.</summary>
    private Task<ApplyComponentsReply> Apply(PlanComponentsReply plan, long? ifVersion) => call.Write((id, options) =>
    {
        var request = new ApplyComponentsRequest { RequestId = id, Files = { given.Files }, Former = former, SeenVersions = { plan.Versions } };
        if (ifVersion is { } version)
        {
            request.IfVersion = version;
        }

        return call.Daemon.Components.ApplyComponentsAsync(request, options);
    });

    /// <summary>Whether checks, files or the number of programs changed, of the component or of a part. Its instances count as healthy until their nodes say that those are still to pass, or cannot be made.</summary>
    private static bool IsToldLater(ComponentDiff diff) => diff.Change == "changed" && diff.Fields.Any(field => $".{field.Path}" is var path
        && (path.Contains(".checks", StringComparison.Ordinal) || path.Contains(".files", StringComparison.Ordinal) || (path.StartsWith(".parts", StringComparison.Ordinal) && path.EndsWith(".count", StringComparison.Ordinal))));

    private void Show(IEnumerable<string> lines)
    {
        if (!call.Output.IsJson)
        {
            lines.ToList().ForEach(line => call.Terminal.Out.WriteLine(Visible.InFile(line)));
        }
    }

    private static string Summary(ApplyComponentsReply reply, bool isDetached, bool isRunning, SortedDictionary<string, string> held)
    {
        var changed = reply.Components.Count(diff => diff.Change != "unchanged");
        var what = $"{reply.Components.Count} {(reply.Components.Count == 1 ? "component" : "components")} applied, {changed} changed";
        return isDetached ? $"{what}. See 'pryvd component list'."
            : held.Count == 0 ? $"{what}{(isRunning ? "; all instances are healthy" : "")}."
            : Visible.Of($"{what}. {string.Join(" ", held.Values.Select(Sentence.Of))}");
    }
}
