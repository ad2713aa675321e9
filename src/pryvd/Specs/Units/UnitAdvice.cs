namespace Pryvd.Specs.Units;

/// <summary>Advice for systemd unit settings that have no equivalent in component files.</summary>
internal static class UnitAdvice
{
    /// <summary>
    /// The advice for each setting name. A trailing asterisk in a name is a wildcard, and the first matching row is used.
    /// </summary>
    private static readonly (string Keys, string? Advice)[] Table =
    [
        (
            "Description Documentation WantedBy RequiredBy Alias Also DefaultInstance Before After Wants PartOf Conflicts DefaultDependencies JobTimeout* IgnoreOnIsolate RefuseManual* StopWhenUnneeded",
            null
        ),
        (
            "*Accounting Syslog* NotifyAccess PIDFile BusName GuessMainPID RemainAfterExit SuccessExitStatus KillMode OOMPolicy StandardInput StandardOutput StandardError TimeoutStartSec TimeoutSec WatchdogSec",
            null
        ),
        (
            "Persistent AccuracySec WakeSystem RemainAfterElapse FixedRandomDelay OnClock* OnTimezoneChange Slice Utmp* ReloadPropagatedFrom PropagatesReloadTo StopPropagatedFrom PropagatesStopTo RestartKillSignal RestartMode AllowIsolate SourcePath CollectMode ReloadSignal",
            null
        ),
        (
            "StartLimit* RestartSteps RestartMaxDelaySec RestartPreventExitStatus RestartForceExitStatus",
            "a long-running instance is always restarted, with increasing delays; see 'restart' for options"
        ),
        (
            "ExecReload",
            "pryvd does not reload instances; use 'systemctl reload' with the instance's unit name, or set 'on_change' on a file under 'files' to notify the program of changes"
        ),
        (
            "ExecStop*",
            "is not run when the program exits on its own; a running program receives the signal set under 'stop', and is killed after the 'grace' period"
        ),
        (
            "ExecCondition Condition* Assert* JoinsNamespaceOf",
            "is not checked before a start; use 'constraints' to select suitable nodes"
        ),
        (
            "StateDirectory*",
            "stays on the machine; it does not move with the instance and is not backed up. To have the data moved and backed up, let the program store it in PRYVD_DATA; see docs/import.md"
        ),
        ("RuntimeDirectory* CacheDirectory* LogsDirectory* ConfigurationDirectory*", null),
        ("OnFailure* OnSuccess* FailureAction SuccessAction RebootArgument", "is not triggered; 'pryvd status' lists failures"),
        ("Sockets", "socket activation is not supported; let the program open its own socket"),
        ("RandomizedDelaySec", "is ignored; each run starts exactly at its scheduled time"),
        (
            "OnActiveSec OnBootSec OnStartupSec OnUnit*",
            "runs are scheduled by the clock only, never relative to the machine's boot"
        ),
    ];

    public static string? For(string key)
    {
        var row = Array.Find(Table, row => row.Keys.Split(' ').Any(pattern => Matches(key, pattern)));
        return row.Keys is null ? "is unknown and was skipped; check the spelling" : row.Advice;
    }

    private static bool Matches(string key, string pattern)
    {
        if (pattern.EndsWith('*'))
        {
            return key.StartsWith(pattern[..^1], StringComparison.Ordinal);
        }

        return pattern.StartsWith('*') ? key.EndsWith(pattern[1..], StringComparison.Ordinal) : key == pattern;
    }
}
