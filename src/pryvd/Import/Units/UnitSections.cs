using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Maps each unit key to the section in which it is valid. systemd ignores a key in any other section.</summary>
internal static class UnitSections
{
    private static readonly string[] InstallKeys = "WantedBy RequiredBy UpheldBy Alias Also DefaultInstance".Split(' ');

    private static readonly string[] UnitKeys = (
        "Description Documentation Wants Requires Requisite BindsTo BindTo PartOf Upholds Conflicts Before After OnFailure "
        + "OnSuccess PropagatesReloadTo ReloadPropagatedFrom PropagatesStopTo StopPropagatedFrom JoinsNamespaceOf "
        + "RequiresMountsFor WantsMountsFor OnFailureJobMode OnSuccessJobMode IgnoreOnIsolate StopWhenUnneeded "
        + "RefuseManualStart RefuseManualStop AllowIsolate DefaultDependencies SurviveFinalKillSignal CollectMode SuccessAction "
        + "FailureActionExitStatus SuccessActionExitStatus JobTimeoutSec JobRunningTimeoutSec JobTimeoutAction "
        + "JobTimeoutRebootArgument StartLimitIntervalSec SourcePath"
    ).Split(' ');

    /// <summary>Keys that moved from [Service] to [Unit], and that systemd still reads in both.</summary>
    private static readonly string[] MovedKeys =
        "StartLimitInterval StartLimitBurst StartLimitAction FailureAction RebootArgument".Split(' ');

    /// <summary>
    /// Removes the settings that systemd ignores. The user is told about each removed setting, unless it is in an extension
    /// section.
    /// </summary>
    /// <param name="own">The section that is specific to the unit's type: Service or Timer.</param>
    public static List<UnitSetting> Effective(IEnumerable<UnitSetting> settings, string own, ImportNotes notes)
    {
        var effective = new List<UnitSetting>();
        foreach (var setting in settings.Where(setting => !IsExtension(setting.Section) && !IsExtension(setting.Key)))
        {
            var section = SectionOf(setting.Key, own);
            if (setting.Section == section || (setting.Section == "Unit" && MovedKeys.Contains(setting.Key)))
            {
                effective.Add(setting);
            }
            else
            {
                var advice = $"systemd ignores this key under [{setting.Section}], and so does the import";
                notes.Add(new ImportNote(setting.File, setting.Line, setting.Key, advice));
            }
        }

        return effective;
    }

    private static bool IsExtension(string name) => name.StartsWith("X-", StringComparison.Ordinal);

    private static string SectionOf(string key, string own)
    {
        if (InstallKeys.Contains(key))
        {
            return "Install";
        }

        var isCondition =
            key.StartsWith("Condition", StringComparison.Ordinal) || key.StartsWith("Assert", StringComparison.Ordinal);
        return isCondition || UnitKeys.Contains(key) ? "Unit" : own;
    }
}
