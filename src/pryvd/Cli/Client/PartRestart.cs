using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Hosting;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>Restarts one service of an instance while its other services keep running.</summary>
/// <param name="name">The service to restart, such as wiki/0/db or wiki/db.</param>
internal sealed class PartRestart(Call call, string name)
{
    /// <param name="copies">The instances that the key 'nodes' adds for this service.</param>
    /// <exception cref="CliException">The restarted service does not become healthy in time.</exception>
    public async Task Run(IEnumerable<Instance> copies, bool isDetached)
    {
        var restarted = new List<(string Part, string? State)>();
        var others = copies.Where(ComponentFormatter.Runs).Select(copy => $"{copy.Id}/{name.Split('/')[^1]}");
        foreach (var target in others.Prepend(name))
        {
            var restart = await call.Once(options =>
                call.Daemon.Components.RestartPartAsync(new RestartPartRequest { Part = target }, options)
            );
            restarted.Add((restart.Part, isDetached ? null : (await WaitHealthyAsync(restart)).State));
        }

        call.Output.Print(
            new JsonObject { ["part"] = restarted[0].Part, ["state"] = restarted[0].State },
            [
                .. restarted.Select(item =>
                    isDetached
                        ? $"{call.NameOf(item.Part)} is being restarted."
                        : $"{call.NameOf(item.Part)} has restarted and is {item.State}."
                ),
            ]
        );
    }

    private async Task<Part> WaitHealthyAsync(RestartPartReply restart)
    {
        var (deadline, component, last) = (Deadline.In(call.LongTimeout), restart.Part.Split('/')[0], (Part?)null);
        await new ComponentFollow(call, component).Until(async _ =>
        {
            var reply = await call.Read(options =>
                call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = component, Parts = true }, options)
            );
            last = reply
                .Component.Instances.SelectMany(instance => instance.PartStates)
                .FirstOrDefault(part => part.Id == restart.Part);
            return deadline.IsExpired
                || (last is { State: "healthy" or "done" or "crash_loop" or "gave_up" } && last.Run > restart.Run);
        });
        return last is { State: "healthy" or "done" } && last.Run > restart.Run
            ? last
            : throw CliException.Failed(
                $"{call.NameOf(restart.Part)} was restarted, but it is {last?.State.Replace('_', ' ') ?? "gone"}{(last?.Detail is { Length: > 0 } why ? $": {why}" : "")}.",
                $"'{Suggestion.Logs.For(call.Project, restart.Part)}' shows its output"
            );
    }
}
