using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Stops and starts single services. This state belongs to the component and not to its spec, so it creates no version, and
/// neither a rollback nor a failover changes it.
/// </summary>
internal static class PartStops
{
    /// <summary>Makes an operator's start of a whole component also start the services that were stopped one by one.</summary>
    public static ChangeComponent IncludeInStart(ClusterState state, ChangeComponent command)
    {
        if (
            command is { HasStopped: true, Stopped: false }
            && state.Running.Components.GetValueOrDefault(command.Name) is { StoppedParts.Count: > 0 } component
        )
        {
            command.Parts = new ChangeParts
            {
                Component = command.Name,
                Start = { ServicesOf(component.Spec) },
                Activate = true,
            };
        }

        return command;
    }

    /// <summary>Returns the rejection, or null.</summary>
    public static CommandReply? Apply(StateTransaction transaction, ChangeParts? command)
    {
        if (command is null)
        {
            return null;
        }

        if (
            transaction.State.Running.Components.GetValueOrDefault(command.Component)
            is not { Deleting: false, Spec.Kind: MemberKind.Main } old
        )
        {
            return Reply.NotFound(
                $"there is no project '{Clip.To(command.Component, Names.MaxName)}'; 'pryvd ps' lists the projects"
            );
        }

        var services = ServicesOf(old.Spec);
        if (command.Stop.Concat(command.Start).Except(services).FirstOrDefault() is { } unknown)
        {
            return Reply.NotFound(
                $"{old.Name} has no service '{Clip.To(unknown, Names.MaxName)}'; 'pryvd ps {old.Name}' lists its services"
            );
        }

        if (old.Spec.Schedule is not null)
        {
            return Reply.Conflict($"the services of {old.Name} run together on a schedule, and can only be stopped together");
        }

        var isActivated = old.Stopped && command.Activate;
        var stopped = (isActivated ? services : old.StoppedParts)
            .Union(command.Stop)
            .Except(command.Start)
            .Order(StringComparer.Ordinal)
            .ToList();
        var next = old;
        if (!stopped.SequenceEqual(old.StoppedParts))
        {
            next = ComponentCommands.Change(transaction, old, old with { StoppedParts = stopped }, "component.services");
            var toggled = services.FindAll(service => stopped.Contains(service) != old.StoppedParts.Contains(service));
            foreach (var instance in transaction.State.Running.Assignments.ForComponent(old.Name).ToList())
            {
                transaction.Put(PartRuns.Reset(instance, toggled, transaction.TimeMs));
            }
        }

        if (isActivated)
        {
            ComponentCommands.Change(transaction, next, new ChangeComponent { Name = old.Name, Stopped = false });
        }

        DerivedComponents.FollowStops(transaction, transaction.State.Running.Components[old.Name]);
        return null;
    }

    /// <summary>Returns the stopped services that a new spec still has.</summary>
    public static IReadOnlyList<string> Retain(Component? old, ComponentSpec spec) =>
        old is { StoppedParts.Count: > 0 } ? [.. old.StoppedParts.Intersect(ServicesOf(spec))] : [];

    /// <summary>
    /// Gives an instance the stopped services of its component. A service starts only once the instance has the current version,
    /// because it may have been stopped to migrate its data for that version.
    /// </summary>
    public static Assignment Follow(ComponentTables running, Assignment? old, Assignment next)
    {
        if (running.Components.GetValueOrDefault(next.Instance.Component) is not { } component)
        {
            return next;
        }

        var stopped =
            old is { StoppedParts.Count: > 0 } && next.RunVersion != component.RunVersion
                ? [.. component.StoppedParts.Union(old.StoppedParts).Order(StringComparer.Ordinal)]
                : component.StoppedParts;
        return stopped.SequenceEqual(next.StoppedParts) ? next : next with { StoppedParts = stopped };
    }

    private static List<string> ServicesOf(ComponentSpec spec) => [.. spec.WithAllParts().Parts.Select(part => part.Name)];
}
