using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Cli.Verbs;

internal static class ComponentRestart
{
    private const string Change = "restart";
    private const string Outcome = "is being restarted";

    public static Verb Create(GlobalOptions globals)
    {
        var target = ComponentArguments.Target();
        target.Description = "A component (core), an instance (core/0) or a part (shop/worker)";
        var atOnce = new Option<bool>("--all-at-once")
        {
            Description = "Restart all services at the same time; this causes downtime",
        };
        var detach = new Option<bool>("--detach")
        {
            Description = "Do not wait for health, unless containers on several nodes restart in turn",
        };
        var force = ComponentChange.Force();
        var recreate = new Option<bool>("--recreate")
        {
            Description = "Create the containers anew, without the files that they wrote outside their volumes",
        };
        var yes = Flags.Yes();
        return new Verb(
            Change,
            "Restart a component, an instance or a part. Instances restart one at a time, and each must become healthy "
                + "before the next restarts [at most 5m each, or --timeout]",
            "pryvd component restart core",
            "pryvd component restart core/0",
            "pryvd component restart wiki/worker",
            "pryvd component restart core --all-at-once"
        )
        {
            target,
            atOnce,
            detach,
            recreate,
            force,
            yes,
        }.WithAction(globals, async call =>
        {
            var name = call.Value(target);
            if (call.Value(recreate))
            {
                await ContainerDiscard.RunAsync(call, name);
            }

            if (!name.Contains('/', StringComparison.Ordinal))
            {
                await RestartComponent(call, name, call.Value(atOnce), call.Value(detach), call.Value(force), call.Value(yes));
            }
            else if (InstanceId.TryParse(name, out _))
            {
                await RestartInstance(call, name, call.Value(detach), call.Value(force) || call.Value(atOnce));
            }
            else
            {
                await RestartPart(call, name, call.Value(atOnce), call.Value(detach), call.Value(force), call.Value(yes));
            }
        });
    }

    /// <summary>A replicated database restarts as a component: the followers first, and the primary after a switchover.</summary>
    private static async Task RestartPart(Call call, string name, bool isAtOnce, bool isDetached, bool force, bool yes)
    {
        List<Pryv.V1.Instance> copies = [];
        if (name.Split('/') is [var owner, var part])
        {
            var derived = MemberNames.Create(owner, part);
            var component = await ComponentChange.Get(call, owner);
            copies.AddRange(component.Instances.Where(item => item.Id.StartsWith($"{derived}/", StringComparison.Ordinal)));
            if (copies.Exists(item => item.Role == InstanceRole.Primary.Word()))
            {
                await RestartComponent(call, derived, isAtOnce, isDetached, force, yes);
                return;
            }
        }

        await new PartRestart(call, name).Run(copies, isDetached);
    }

    private static Task<Pryv.V1.Component> WaitHealthy(Call call, string component, string? only) =>
        new RestartWait(call, component) { Only = only, IsRolling = false }.Run();

    private static async Task RestartInstance(Call call, string name, bool isDetached, bool force)
    {
        var component = await ComponentChange.Get(call, name.Split('/')[0]);
        var isUnreachable =
            component?.Instances.FirstOrDefault(instance => instance.Id == name) is { State: ComponentFormatter.Unknown };
        await (
            isUnreachable
                ? ComponentChange.Run(
                    call,
                    name,
                    Change,
                    "is unreachable",
                    $"the project restarts when its node is back, and '{Suggestion.Explain.For(name)}' shows what is wrong"
                )
                : ComponentChange.Run(call, name, Change, Outcome, force: force)
        );
        await (isUnreachable || isDetached ? Task.CompletedTask : WaitHealthy(call, name.Split('/')[0], name));
    }

    private static async Task RestartComponent(Call call, string name, bool isAtOnce, bool isDetached, bool force, bool yes)
    {
        var component = await ComponentChange.Get(call, name);
        var running = component.Instances.Count(ComponentFormatter.Runs);
        if (component.Instances.Any(instance => instance.State == ComponentFormatter.Scheduled))
        {
            await ComponentChange.Run(
                call,
                name,
                Change,
                "runs now",
                $"'{Suggestion.Trigger.For(name)}' also waits until the run has finished"
            );
            return;
        }

        var isRolling = running > 0 && !isAtOnce && component.Instances.Count(instance => instance.Wanted) > 1;
        if (running == 0)
        {
            if (!component.Stopped && component.Instances.Count > 0)
            {
                await ComponentChange.Send(call, name, Change);
                throw CliException.Failed(
                    $"{name} is not running, so nothing was restarted.",
                    $"'{Suggestion.Show.For(name)}' shows why"
                );
            }

            var (outcome, next) = component.Stopped
                ? ("is stopped, so nothing was restarted", $"'{Suggestion.Start.For(name)}' starts it")
                : ("has nothing to run, so nothing was restarted", $"'{Suggestion.Show.For(name)}' shows why");
            await ComponentChange.Run(call, name, Change, outcome, next);
            return;
        }

        var announcement = call.Project is null
            ? Announcement(name, running, isRolling)
            : $"The containers of {name} restart{(isRolling ? ", on one node after the other" : ", and are unavailable meanwhile")}.";
        await ComponentChange.Announce(call, yes, announcement);
        await (isRolling ? RestartRolling(call, name, force) : ComponentChange.Run(call, name, Change, Outcome));
        await (
            isRolling || isDetached
                ? Task.CompletedTask
                : WaitHealthy(call, name, running == 1 ? component.Instances.First(ComponentFormatter.Runs).Id : null)
        );
    }

    private static async Task RestartRolling(Call call, string name, bool force)
    {
        var reply = await ComponentChange.Send(call, name, "restart_in_turn", force);
        var found = await new RestartWait(call, name).Run();
        foreach (var instance in found.Instances.Where(instance => !ComponentFormatter.Runs(instance)))
        {
            var reason = instance switch
            {
                { Node: "" } => "the project has no node yet",
                { Wanted: true } => instance.Detail,
                _ => "it is stopped",
            };
            Report.Note(call.Terminal, $"{call.NameOf(instance.Id)} is skipped: {reason}.");
        }

        var count = $"{found.Instances.Count(ComponentFormatter.Runs)} of {found.Instances.Count}";
        call.Output.Print(
            JsonViews.Write(reply),
            call.Project is null
                ? $"{count} instances of {name} restarted and healthy."
                : $"{name} has restarted and is healthy in {count} places."
        );
    }

    private static string Announcement(string component, int running, bool isRolling)
    {
        if (running == 1)
        {
            return $"The only running instance of {component} restarts. The component is unavailable meanwhile.";
        }

        return isRolling
            ? $"The {running} running instances of {component} restart one after the other, each after the previous one is healthy."
            : $"All {running} running instances of {component} restart at the same time. The component is unavailable meanwhile.";
    }
}
