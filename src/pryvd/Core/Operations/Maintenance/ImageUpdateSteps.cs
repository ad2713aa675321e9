using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// The steps of a maintenance window that deploy newer images, one <see cref="ImageGroup"/> after another. A group gets all its newer
/// images or none. One that is left out or rolled back gets a note in the report, and the run continues.
/// </summary>
internal static class ImageUpdateSteps
{
    public const string PullStep = "pull";

    private static readonly JobField<IReadOnlyList<string>> Groups = JobField.List("groups");

    /// <summary>The names of the current group's images whose pull has ended, and those of the images that will be deployed.</summary>
    private static readonly JobField<IReadOnlyList<string>> Asked = JobField.List("asked");
    private static readonly JobField<IReadOnlyList<string>> Pulled = JobField.List("pulled");

    /// <summary>The services in the current deploy. Empty until it is committed.</summary>
    private static readonly JobField<IReadOnlyList<string>> Deployed = JobField.List("deployed");

    private static readonly TimeSpan TaskTimeout = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan UpdateTimeout = TimeSpan.FromHours(1);

    /// <summary>How long an update may wait for an operator or for a node that is down.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(10);

    public static Job Begin(Job job, ClusterState state) =>
        job.With(Groups, [.. ImageGroup.All(state).Select(group => group.Format())]);

    public static ImageGroup GroupOf(Job job) => ImageGroup.Parse(job.Get(Groups)[0]);

    public static IReadOnlyList<PulledImage> PulledOf(Job job) =>
        [.. job.Get(Pulled).Select(PulledImage.Parse).OfType<PulledImage>()];

    public static StepResult Pull(Job job, StepInput input)
    {
        if (job.Get(Groups).Count == 0)
        {
            return UpdateWatch.Continue(job, input) ?? StepResult.Done() with { NextStep = MaintenanceJob.RebalanceStep };
        }

        var group = GroupOf(job);
        if (MaintenanceJob.IsClosed(input))
        {
            return EndEarly(job);
        }

        var name = job.Work?.Arguments.Image
            ?? group.ServicesIn(input.State).Select(service => service.Image!.Name).Except(job.Get(Asked)).FirstOrDefault();
        if (name is null || NodeOf(input.State, group) is not { } node)
        {
            return job.Get(Pulled).Count > 0 && job.Work is null
                ? StepResult.Done()
                : StepResult.Wait(job.Message) with
                {
                    Job = NextGroup(job),
                };
        }

        var task = new JobWork
        {
            Node = job.Work?.Node ?? node,
            Action = JobWork.Pull,
            Arguments = new() { Image = name },
        };
        var result = WorkStep.Do(job, input, task, $"the pull of {name}", TaskTimeout);
        if (result.Outcome == StepOutcome.Wait)
        {
            return result;
        }

        var next = job.With(Asked, [.. job.Get(Asked), name]) with { Work = null };
        var answer = input.ResultOf(job.Work!);
        if (PulledImage.From(input.OutputOf(job.Work!)) is not { } image)
        {
            var reason = answer is { State: not WorkState.Running } ? answer.Detail : result.Message;
            return Skip(job, $"{name}: {reason}");
        }

        if (group.FindOutdated(input.State, [image]).Count == 0)
        {
            return StepResult.Wait(job.Message) with { Job = next };
        }

        if (RejectedImages.Contains(input.State.Running, input.State.Running.Components[group.Project], image.Id))
        {
            return Skip(job, $"the registry's {name} was rolled back before");
        }

        next = next.With(Pulled, [.. job.Get(Pulled), image.Format()]);
        return group.FindObstacle(input.State, PulledOf(next)) is { } obstacle
            ? Skip(job, $"the newer {name} needs a deploy by hand, because {obstacle}")
            : StepResult.Wait(job.Message) with
            {
                Job = next,
            };
    }

    public static StepResult TakeRestorePoint(Job job, StepInput input)
    {
        var group = GroupOf(job);
        if (MaintenanceJob.IsClosed(input))
        {
            return EndEarly(job);
        }

        if (job.Work is null && MaintenanceHealth.FindObstacle(input) is { } obstacle)
        {
            return StepResult.Wait($"before the update of {group.Project}: {obstacle}");
        }

        if (NodeOf(input.State, group) is not { } node)
        {
            return Continue(job);
        }

        if (job.Work is null && RunningWork.Await(job, input, InstancesOf(input.State, group), group.Project) is { } busy)
        {
            return busy;
        }

        // A backup may be the restore point, and only the window limits its time.
        var task = new JobWork { Node = job.Work?.Node ?? node, Action = JobWork.RestorePoint };
        var result = WorkStep.Do(job, input, task, $"the restore point of {group.Project}", TimeSpan.MaxValue);
        if (result.Outcome == StepOutcome.Halt)
        {
            return Continue(MaintenanceReport.Add(job, $"{group.Project} was not updated, because {result.Message}"));
        }

        return result.Outcome == StepOutcome.Done && input.ResultOf(job.Work!)!.Detail is { Length: > 0 } warning
            ? result with
            {
                Job = MaintenanceReport.Add(result.Job!, warning),
            }
            : result;
    }

    public static StepResult Update(Job job, StepInput input)
    {
        var group = GroupOf(job);
        if (job.Get(Deployed).Count > 0)
        {
            return input.State.Running.Components.GetValueOrDefault(group.Project) is { Deleting: false } project
                ? Watch(job, input, project)
                : Continue(job);
        }

        if (group.CreateDeploy(input.State, PulledOf(job)) is not { } deploy)
        {
            return Continue(MaintenanceReport.Add(job, $"{group.Project} was not updated, because it has changed meanwhile"));
        }

        var instances = InstancesOf(input.State, group);
        if (RunningWork.Await(job, input, instances, group.Project) is { } busy)
        {
            return MaintenanceJob.IsClosed(input) ? EndEarly(job) : busy;
        }

        var next = RunningWork.Find(input, instances) is { Count: > 0 } running
            ? MaintenanceReport.Add(job, RunningWork.DescribeCutOff(running))
            : job;
        return StepResult.Wait($"updating {group.Project}") with
        {
            Job = next.With(Deployed, [.. group.FindOutdated(input.State, PulledOf(job)).Select(group.NameOf)]),
            Deploy = deploy,
        };
    }

    private static StepResult Skip(Job job, string reason) =>
        StepResult.Wait(job.Message) with
        {
            Job = NextGroup(MaintenanceReport.Add(job, $"{GroupOf(job).Project} was not updated: {reason}")),
        };

    private static List<Assignment> InstancesOf(ClusterState state, ImageGroup group) =>
        [.. Target.Resolve(state.Running, group.Project)?.Assignments ?? []];

    private static StepResult Watch(Job job, StepInput input, Component project)
    {
        var members = Target.ComponentsOf(input.State.Running, project).ToList();
        var others = input.State.Running.Components.Keys.Except(members.Select(member => member.Name)).ToHashSet();
        var progress = members
            .Select(member => UpdateProgress.From(input.State, member))
            .FirstOrDefault(item => item.Phase is not (UpdatePhase.None or UpdatePhase.RolledBack));
        if ((progress?.Detail ?? ClusterHealth.FindUnhealthyComponent(input with { Ignored = others })) is { } unfinished)
        {
            var isStalled =
                progress?.Phase is UpdatePhase.Halted or UpdatePhase.Waiting or UpdatePhase.Paused
                || input.State.Nodes.Active.Any(node => node.IsUnresponsive);
            return input.Waited > (isStalled ? StallTimeout : UpdateTimeout)
                ? MaintenanceReport.Fail(job, $"the update of {project.Name} does not finish: {unfinished}")
                : StepResult.Wait($"updating {project.Name}");
        }

        if (GroupOf(job).FindOutdated(input.State, PulledOf(job)).Count == 0)
        {
            return Continue(job.With(MaintenanceReport.Updated, [.. job.Get(MaintenanceReport.Updated), .. job.Get(Deployed)]));
        }

        var cause = project.Update.Reason.Length > 0 ? $": {project.Update.Reason}" : "";
        var services = JobMessages.Names(job.Get(Deployed));
        return Continue(
            MaintenanceReport.Add(job, $"The newer image of {services} was rolled back, and is not tried again{cause}")
        );
    }

    /// <summary>A node that runs the project has an engine, and the project's architecture.</summary>
    private static NodeId? NodeOf(ClusterState state, ImageGroup group) =>
        Target
            .Resolve(state.Running, group.Project)
            ?.Assignments.OrderBy(assignment => state.Nodes.Find(assignment.Node) is not { IsUnresponsive: false })
            .FirstOrDefault()
            ?.Node;

    private static StepResult EndEarly(Job job) =>
        MaintenanceJob.EndEarly(
            job,
            $"the images of {JobMessages.Names([.. job.Get(Groups).Select(text => ImageGroup.Parse(text).Project).Distinct()])}"
        );

    private static StepResult Continue(Job job) => StepResult.Done() with { Job = NextGroup(job), NextStep = PullStep };

    private static Job NextGroup(Job job) =>
        RunningWork.Reset(job).With(Groups, [.. job.Get(Groups).Skip(1)]).With(Asked, []).With(Pulled, []).With(Deployed, []) with
        {
            Work = null,
        };
}
