using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Writes the component file for a systemd unit.</summary>
/// <param name="manager">The systemd instance that runs the unit.</param>
/// <param name="timer">The unit's timer; null if it has none.</param>
/// <param name="environment">The machine that the unit comes from.</param>
internal sealed partial class UnitComponent(
    UnitSettings unit,
    UnitManager manager,
    UnitTimer? timer,
    ComposeEnvironment environment
)
{
    private const string DefaultGrace = "90s";

    /// <summary>The longest stop grace period that a component can have.</summary>
    private const string MaxGrace = "1h";

    private readonly ComponentFileWriter _component = new();

    private bool IsJob => unit.Text("Type") == "oneshot" || timer is not null;

    /// <summary>Returns the component file.</summary>
    /// <param name="user">The user that the unit runs as.</param>
    public ImportedComponent Write(UnitVariables variables, UnitUser user)
    {
        _component.Add("component", unit.Name.Component);
        var isScheduled = timer?.Write(_component) ?? false;
        if (user.NeedsInstance && (timer is null || isScheduled))
        {
            _component.Add("count", 0, "the user account to run as is not known yet");
        }

        _component.Add("driver", "systemd");
        _component.Add(
            "command",
            [.. new UnitScript(unit, IsJob, variables).Command(user.Name).Select(ComposeInterpolator.ForComponent)]
        );
        if (variables.Own.Count > 0)
        {
            _component.Group("environment", () =>
                variables
                    .Own.ToList()
                    .ForEach(variable =>
                        _component.Add(
                            variable.Key,
                            ComposeInterpolator.ForComponent(variable.Value),
                            variables.IsSplit(variable.Key) ? "the variable's value is also copied into 'command'" : ""
                        )
                    )
            );
        }

        new UnitPassthrough(unit, manager, IsJob, user.Group, environment).Write(_component);
        Restart(isScheduled);
        Limits();
        Stop();
        _component.Add("user", user.Name);
        WriteCapabilities(user.Name);
        LocalNodeConstraint.Write(_component, environment, advice => unit.AddNote("ExecStart", advice));
        NoteDependencies();
        NoteTemplate(user);
        unit.MarkForAdvice("StateDirectory", "ExecReload");
        unit.NoteUnusedKeys();
        return new ImportedComponent(_component.Document);
    }

    private void Restart(bool isScheduled)
    {
        var (policy, delay) = (unit.Text("Restart") ?? "no", unit.Amount(UnitQuantities.RestartDelay, "RestartSec"));
        string? retries = null;
        if (IsJob && !isScheduled && policy == "no")
        {
            retries = "0";
        }
        else if (isScheduled && policy != "no")
        {
            retries = unit.Text("StartLimitBurst") ?? "5";
        }

        if (IsJob && !isScheduled)
        {
            // Read the [Install] targets to find out whether the unit starts at boot, or at suspend or shutdown.
            var installed = unit.Take("WantedBy", "RequiredBy", "UpheldBy");
            var isAtBoot = timer is null && installed.SelectMany(unit.Tokens).Any(target => !NonBootTarget().IsMatch(target));
            if (timer is null && !isAtBoot && installed.Count > 0)
            {
                unit.AddNote(
                    installed[0],
                    "starts the unit when the machine sleeps, wakes up or shuts down. pryvd has no such trigger: the "
                        + "component runs once when it is applied"
                );
            }

            _component.Add("run", isAtBoot ? "each_boot" : "once");
            if (isAtBoot && (unit.Text("DefaultDependencies") is { } depends && !unit.IsTrue("DefaultDependencies")))
            {
                unit.AddNote(
                    "DefaultDependencies",
                    $"'{depends}' lets the unit run early during boot. A component runs later, after pryvd, the network "
                        + "and other services have started"
                );
            }
        }
        else if (!IsJob && policy != "always")
        {
            unit.AddNote(
                unit.Text("Restart") is null ? "ExecStart" : "Restart",
                "systemd "
                    + $"{(policy == "no" ? "does not restart it when it exits" : "does not restart it after some exits")}, "
                    + "but pryvd always restarts the program. Use 'run: once' to leave it stopped after exit code 0"
            );
        }

        if ((retries ?? delay) is not null)
        {
            _component.Group("restart", () =>
            {
                _component.AddUnquoted("retries", retries);
                _component.Add("first_delay", delay);
            });
        }
    }

    private void Limits()
    {
        var (cpu, memory, tasks) = (
            unit.Amount(UnitQuantities.Cpu, "CPUQuota"),
            unit.Amount(ComposeUnits.Size, "MemoryMax", "MemoryLimit"),
            unit.Amount(UnitQuantities.Tasks, "TasksMax")
        );
        if ((cpu ?? memory ?? tasks) is not null)
        {
            _component.Group("limits", () =>
            {
                _component.AddUnquoted("cpu", cpu);
                _component.AddUnquoted("memory", memory);
                _component.AddUnquoted("tasks", tasks);
            });
        }
    }

    /// <summary>
    /// Writes the unit's ambient capabilities. Nothing is written for root, which already has all capabilities.
    /// </summary>
    private void WriteCapabilities(string? user)
    {
        var names = unit.Take("AmbientCapabilities").SelectMany(unit.Tokens).Select(Capabilities.Normalize).ToList();
        if (names.Exists(name => !Capabilities.All.Contains(name)))
        {
            unit.AddNote(
                "AmbientCapabilities",
                "this value could not be parsed; list the program's capabilities under 'capabilities'"
            );
        }
        else if (user is not null && names.Count > 0)
        {
            _component.Add("capabilities", [.. names.Distinct()]);
        }
    }

    /// <summary>
    /// Writes the stop settings. The grace period is always included, because systemd's default is longer than pryvd's.
    /// </summary>
    private void Stop()
    {
        var signal = unit.Text("KillSignal") is { } configured ? UnitSignals.Name(configured) : null;
        if (unit.Take(SystemdSettings.Stop) is [var only] && UnitSignals.IsKill(only.Value, out var sent))
        {
            signal = sent ?? signal;
        }
        else if (IsJob)
        {
            unit.MarkForAdvice(SystemdSettings.Stop);
        }

        _component.Group("stop", () =>
        {
            _component.Add("signal", signal);
            _component.Add("grace", Grace());
        });
    }

    /// <summary>Converts the unit's stop timeout to a grace period. In systemd, 0 means no limit.</summary>
    private string Grace()
    {
        var configured = unit.Take("TimeoutStopSec", "TimeoutSec");
        var time = unit.Text("TimeoutStopSec", "TimeoutSec") is "infinity"
            ? "0s"
            : unit.Amount(UnitQuantities.Time, "TimeoutStopSec", "TimeoutSec");
        if (time is null)
        {
            return DefaultGrace;
        }

        if (time != "0s" && UnitQuantities.IsAtMost(time, MaxGrace))
        {
            return time;
        }

        unit.AddNote(
            configured[^1],
            $"systemd allows the program {(time == "0s" ? "unlimited time" : time)} to stop; pryvd kills it after {MaxGrace}"
        );
        return MaxGrace;
    }

    private void NoteTemplate(UnitUser user)
    {
        if (unit.Name.IsTemplate)
        {
            var explanation = user.NeedsInstance
                ? ", which also determines the user"
                : ". In this component, 'count' sets the number of instances, and the instance number (from 0) replaces "
                    + "the name after the @";
            unit.AddNote(
                user.NeedsInstance ? "User" : "ExecStart",
                $"the unit is a template. 'pryvd component import {unit.Name.Template("NAME")}' creates the component "
                    + "for one of its "
                    + $"instances{explanation}"
            );
        }
    }

    /// <summary>
    /// Tells the user which services the systemd unit requires. Basic system services are skipped, because they are running
    /// before pryvd starts.
    /// </summary>
    private void NoteDependencies()
    {
        var needed = unit.Take("Requires", "BindsTo", "Requisite");
        var others = needed
            .SelectMany(unit.Tokens)
            .Where(other => other.EndsWith(".service", StringComparison.Ordinal) && !SystemService().IsMatch(other))
            .Distinct()
            .ToList();
        if (others.Count > 0)
        {
            unit.AddNote(
                needed.First(setting => unit.Tokens(setting).Contains(others[0])),
                $"the component does not wait for {string.Join(", ", others)}. If it fails without these services, it "
                    + "is restarted. Use 'constraints' to restrict it to nodes that run them"
            );
        }

        if (needed.FirstOrDefault(setting => setting.Value.Contains(".socket", StringComparison.Ordinal)) is { } socket)
        {
            unit.AddNote(socket, UnitAdvice.For("Sockets")!);
        }
    }

    [GeneratedRegex(
        @"^(sleep|suspend|hibernate|hybrid-sleep|suspend-then-hibernate|shutdown|reboot|poweroff|halt|kexec|umount|final)\.target\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex NonBootTarget();

    [GeneratedRegex(
        "^(systemd-|network|NetworkManager|syslog|rsyslog|dbus|local-fs|nss-|cloud-|chrony|ntp)",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex SystemService();
}
