using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Verbs;

internal static class ComponentTrigger
{
    public static Verb Create(GlobalOptions globals)
    {
        var target = ComponentArguments.Target();
        var detach = new Option<bool>("--detach")
        {
            Description = "Do not wait for the run to finish [default: wait until the run ends or --timeout expires]",
        };
        return new Verb(
            "trigger",
            "Run a scheduled component or service now, and wait for it to finish",
            "pryvd component trigger nightly",
            "pryvd component trigger shop/cron",
            "pryvd component trigger nightly --detach"
        )
        {
            target,
            detach,
        }.WithAction(globals, async call =>
        {
            var name = call.Value(target);
            if (name.Contains('/', StringComparison.Ordinal) && !Model.Components.InstanceId.TryParse(name, out _))
            {
                await new PartTrigger(call, name).RunAsync(call.Value(detach));
                return;
            }

            var before = SelectInstances(await ComponentChange.Get(call, name.Split('/')[0]), name);
            var reply = await ComponentChange.Send(call, name, "restart");
            if (call.Value(detach))
            {
                call.Output.Print(
                    JsonViews.Write(reply),
                    $"{name} was triggered; '{Suggestion.Show.For(name)}' shows the result."
                );
                return;
            }

            await Follow(call, name, before);
        });
    }

    private static List<Instance> SelectInstances(Component component, string name)
    {
        var chosen = component.Instances.Where(instance => name == component.Name || instance.Id == name).ToList();
        if (component.Stopped)
        {
            throw CliException.Failed($"{component.Name} is stopped.", $"'{Suggestion.Start.For(component.Name)}' starts it");
        }

        if (chosen.Count == 0)
        {
            throw new CliException(
                ExitCode.NotFound,
                $"Instance {Visible.Sanitize(name)} does not exist; '{Suggestion.Show.For(component.Name)}' lists the instances."
            );
        }

        if (chosen.Exists(HasNoSchedule))
        {
            throw CliException.Failed(
                $"{component.Name} has no schedule.",
                $"'{Suggestion.Restart.For(name)}' restarts a service or reruns a one-time task"
            );
        }

        if (chosen.Find(instance => instance.State != ComponentFormatter.Scheduled) is { } busy)
        {
            throw CliException.Failed(
                $"{busy.Id} is not waiting for its next run: it is {busy.State.Replace('_', ' ')}.",
                $"'{Suggestion.Logs.For(busy.Id)} -f' follows its output; '{Suggestion.Restart.For(name)}' restarts it"
            );
        }

        return chosen;
    }

    private static bool HasNoSchedule(Instance instance) => instance is { NextRunMs: 0, Runs.Count: 0 };

    private static async Task Follow(Call call, string name, List<Instance> before)
    {
        var timeout = call.Timeout ?? TimeSpan.FromDays(7);
        var (deadline, stuck) = (Deadline.In(timeout), new StuckInstances(call.Terminal.Clock));
        var pending = before.ToDictionary(instance => instance.Id, instance => instance.Runs.FirstOrDefault()?.StartMs ?? 0);
        var finished = new List<(Instance Instance, PastRun Run)>();
        await new ComponentFollow(call, name.Split('/')[0]).Until(now =>
        {
            var instances = now.Values.SelectMany(component => component.Instances).ToList();

            // The triggered run has begun once the instance's last start time changes. The new time may be earlier, because the
            // cluster clock can be set back. If the component was stopped, the run may never begin.
            foreach (
                var instance in instances.Where(instance =>
                    pending.TryGetValue(instance.Id, out var last) && (instance.Runs.FirstOrDefault()?.StartMs ?? last) != last
                )
            )
            {
                pending.Remove(instance.Id);
                finished.Add((instance, instance.Runs[0]));
                Report.Note(
                    call.Terminal,
                    $"{call.NameOf(instance.Id)} {(instance.Runs[0].Failure == "" ? "is done" : $"failed: {instance.Runs[0].Failure}")}"
                );
            }

            // Look only for instances that could block this command forever. An instance that exits is retried a limited number
            // of times, so skip it. An instance that cannot start is retried until an operator fixes the cause.
            var remaining = instances.FindAll(instance => pending.ContainsKey(instance.Id));
            stuck.Update(remaining.FindAll(instance => !ComponentFormatter.HasExited(instance)));
            if (pending.Count == 0)
            {
                return Task.FromResult(true);
            }

            if (now.Count == 0)
            {
                throw new CliException(ExitCode.NotFound, $"{name} was deleted before the run finished.");
            }

            if (
                pending.Keys.FirstOrDefault(id =>
                    remaining.Find(instance => instance.Id == id) is not { } instance || HasNoSchedule(instance)
                ) is
                { } lost
            )
            {
                throw new CliException(
                    ExitCode.Conflict,
                    $"{name} was changed in the meantime, and {lost} no longer has a schedule.",
                    $"'{Suggestion.Show.For(name.Split('/')[0])}' shows the current state"
                );
            }

            if (now.Values.Any(component => component.Stopped) && !remaining.Exists(instance => instance.Wanted))
            {
                throw new CliException(
                    ExitCode.Conflict,
                    $"{name} was stopped in the meantime.",
                    $"'{Suggestion.Start.For(name.Split('/')[0])}' starts it"
                );
            }

            if (remaining.TrueForAll(stuck.Has))
            {
                throw CliException.Failed(
                    $"{string.Join("; ", remaining.Select(instance => $"{call.NameOf(instance.Id)} cannot run on {instance.Node}: {instance.Detail.TrimEnd('.')}"))}.",
                    $"'{Suggestion.Explain.For(call.Project, remaining[0].Id)}' shows why; the cluster keeps retrying"
                );
            }

            if (deadline.IsExpired)
            {
                throw CliException.Failed(
                    $"{string.Join(", ", pending.Keys)} is still running after {DurationText.Format(timeout)}.",
                    "the run continues; use --timeout to wait longer"
                );
            }

            return Task.FromResult(false);
        });

        foreach (var (instance, _) in finished)
        {
            await LastOutput.Show(call, instance);
        }

        var failed = finished.Where(item => item.Run.Failure != "").Select(item => item.Instance.Id).ToList();
        if (failed.Count > 0)
        {
            throw CliException.Failed(
                $"{string.Join(", ", failed)} failed.",
                $"'{Suggestion.Logs.For(failed[0])}' shows its full output"
            );
        }

        call.Output.Print(
            new JsonObject { ["instances"] = JsonText.Array(finished, item => ComponentJson.Instance(item.Instance)) },
            $"{name} is done."
        );
    }
}
