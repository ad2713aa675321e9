using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Receivers;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Removes everything from a restored state through which a drill could affect the outside.</summary>
internal static class DrillIsolation
{
    private static readonly string[] OutwardSettings =
    [
        ReceiverSetting.Prefix,
        SourceSetting.Prefix,
        LogSettings.SendToKey,
        BackupSettings.ScheduleKey,
    ];

    /// <returns>The components that may start, because they are now isolated clones of themselves.</returns>
    public static IReadOnlyList<string> Apply(StateTransaction transaction)
    {
        foreach (var setting in transaction.State.Vars.InScope(VarScope.Cluster).ToList())
        {
            if (Array.Exists(OutwardSettings, prefix => setting.Name.Key.StartsWith(prefix, StringComparison.Ordinal)))
            {
                VarWrites.Delete(transaction, setting.Name);
            }
        }

        transaction.UseSettingsFromVars();
        var isolated = transaction
            .State.Running.Components.Values.Where(item => item is { Deleting: false, Spec.Kind: MemberKind.Main })
            .Where(item => FindObstacle(item.Spec) is null)
            .ToList();
        isolated.ForEach(component => Isolate(transaction, component));
        return [.. isolated.Select(component => component.Name)];
    }

    /// <summary>Returns why a restore drill cannot run the component as an isolated clone, or null if it can.</summary>
    public static string? FindObstacle(ComponentSpec spec)
    {
        if (spec.Separate.Count > 0 || spec.Kind == MemberKind.Database)
        {
            return "its database is reached over the private network";
        }

        if (spec.Schedule is not null || RunOnce.AppliesTo(spec))
        {
            return "the component runs once or on a schedule";
        }

        return spec.OnEachNode ? "a component that runs on each node cannot be isolated" : Clones.FindIsolationObstacle(spec);
    }

    private static void Isolate(StateTransaction transaction, Component original)
    {
        var json = SpecJson.Write(Clones.SpecOf(original.Spec, original.Name, isIsolated: true));
        var version = original.Version + 1;
        var clone = original with
        {
            Spec = SpecJson.Read(json),
            SpecJson = json,
            Version = version,
            RunVersion = version,
            Released = version,
            Update = UpdateState.None,
            Changed = transaction.Index,
        };
        var assignments = transaction.State.Running.Assignments.ForComponent(clone.Name).ToList();
        assignments.ForEach(transaction.Remove);
        DerivedComponents.Delete(transaction, clone.Name, except: []);

        // Without earlier versions, no rollback can end the isolation.
        transaction.RemoveVersions(clone.Name);
        transaction.AddVersion(previous: null, clone);
        transaction.Put(clone);
        transaction.Emit(
            "component.put",
            ComponentCommands.Subject(clone.Name),
            ComponentRow.Show(original),
            ComponentRow.Show(clone)
        );
        foreach (var assignment in assignments)
        {
            transaction.Put(
                assignment with
                {
                    Instance = assignment.Instance.First,
                    Role = InstanceRole.Alone,
                    Spec = clone.Spec,
                    SpecVersion = version,
                    RunVersion = version,
                    Unchanged = Assignment.NoParts,
                    SparePorts = Assignment.NoPorts,
                    Release = 0,
                    Verify = 0,
                }
            );
        }
    }
}
