using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Writes the component file for a systemd unit.</summary>
/// <param name="unit">The unit's settings.</param>
/// <param name="manager">The systemd instance that runs the unit.</param>
/// <param name="timer">The unit's timer; null if it has none.</param>
/// <param name="around">The machine that the unit comes from.</param>
internal sealed partial class UnitComponent(UnitSettings unit, UnitManager manager, UnitTimer? timer, ComposeSurroundings around)
{
    private const string UsualGrace = "90s";

    /// <summary>The longest stop grace period that a component can have.</summary>
    private const string LongestGrace = "1h";

    private readonly ComponentText _component = new();

    private bool IsJob => unit.Text("Type") == "oneshot" || timer is not null;

    /// <summary>Returns the component file.</summary>
    /// <param name="user">The user that the unit runs as.</param>
    public string Write(UnitVariables variables, UnitUser user)
    {
        _component.Add("component", unit.Name.Component);
        var isScheduled = timer?.Write(_component) ?? false;
        if (user.NeedsInstance && (timer is null || isScheduled))
        {
            _component.Add("count", 0, "the user to run it as is not known yet");
        }

        _component.Add("driver", "systemd");
        _component.Add("command", [.. new UnitScript(unit, IsJob, variables).Command(user.Name).Select(Texts.ForComponent)]);
        if (variables.Own.Count > 0)
        {
            _component.Group("environment", () => variables.Own.ToList().ForEach(variable => _component.Add(variable.Key, Texts.ForComponent(variable.Value), variables.IsSplit(variable.Key) ? "its value is also written out in 'command'" : "")));
        }

        new UnitRest(unit, manager, IsJob, user.Group, around).Write(_component);
        Restart(isScheduled);
        Limits();
        Stop();
        _component.Add("user", user.Name);
        Rights(user.Name);
        ThisMachine.Write(_component, around, advice => unit.Note("ExecStart", advice));
        NoteNeeds();
        NoteTemplate(user);
        unit.NoteKept("StateDirectory", "ExecReload");
        unit.NoteRest();
        return _component.ToString();
    }

    private void Restart(bool isScheduled)
    {
        var (policy, delay) = (unit.Text("Restart") ?? "no", unit.Amount(UnitAmounts.Pause, "RestartSec"));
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
            // An installed unit starts either at boot, or at suspend or shutdown.
            var installed = unit.Of("WantedBy", "RequiredBy", "UpheldBy");
            var isAtBoot = timer is null && installed.SelectMany(unit.Words).Any(target => !OtherTimes().IsMatch(target));
            if (timer is null && !isAtBoot && installed.Count > 0)
            {
                unit.Note(installed[0], "starts it when the machine sleeps, wakes up or shuts down, which pryvd does not do; it runs once when it is applied");
            }

            _component.Add("run", isAtBoot ? "each_boot" : "once");
            if (isAtBoot && (unit.Text("DefaultDependencies") is { } depends && !unit.IsTrue("DefaultDependencies")))
            {
                unit.Note("DefaultDependencies", $"'{depends}' lets it run early during boot; as a component it runs once pryvd has started, with the network up and other services started");
            }
        }
        else if (!IsJob && policy != "always")
        {
            unit.Note(unit.Text("Restart") is null ? "ExecStart" : "Restart", $"systemd {(policy == "no" ? "does not restart it when it exits" : "does not restart it after some exits")}, but pryvd always restarts it; 'run: once' leaves it stopped after exit code 0");
        }

        if ((retries ?? delay) is not null)
        {
            _component.Group("restart", () =>
            {
                _component.Amount("retries", retries);
                _component.Add("first_delay", delay);
            });
        }
    }

    private void Limits()
    {
        var (cpu, memory, tasks) = (unit.Amount(UnitAmounts.Cpu, "CPUQuota"), unit.Amount(Amounts.Size, "MemoryMax", "MemoryLimit"), unit.Amount(UnitAmounts.Tasks, "TasksMax"));
        if ((cpu ?? memory ?? tasks) is not null)
        {
            _component.Group("limits", () =>
            {
                _component.Amount("cpu", cpu);
                _component.Amount("memory", memory);
                _component.Amount("tasks", tasks);
            });
        }
    }

    /// <summary>Capabilities are not written for root, which has all of them.</summary>
    private void Rights(string? user)
    {
        var names = unit.Of("AmbientCapabilities").SelectMany(unit.Words).Select(Capabilities.Name).ToList();
        if (names.Exists(name => !Capabilities.All.Contains(name)))
        {
            unit.Note("AmbientCapabilities", "could not be parsed; list the program's capabilities under 'capabilities'");
        }
        else if (user is not null && names.Count > 0)
        {
            _component.Add("capabilities", [.. names.Distinct()]);
        }
    }

    /// <summary>The grace period is always written, because systemd's default is longer than pryvd's.</summary>
    private void Stop()
    {
        var signal = unit.Text("KillSignal") is { } given ? UnitSignals.Name(given) : null;
        if (unit.Of(SystemdSettings.Stop) is [var only] && UnitSignals.IsKill(only.Value, out var sent))
        {
            signal = sent ?? signal;
        }
        else if (IsJob)
        {
            unit.NoteKept(SystemdSettings.Stop);
        }

        _component.Group("stop", () =>
        {
            _component.Add("signal", signal);
            _component.Add("grace", Grace());
        });
    }

    /// <summary>In systemd, 0 means no limit.</summary>
    private string Grace()
    {
        var given = unit.Of("TimeoutStopSec", "TimeoutSec");
        var time = unit.Text("TimeoutStopSec", "TimeoutSec") is "infinity" ? "0s" : unit.Amount(UnitAmounts.Time, "TimeoutStopSec", "TimeoutSec");
        if (time is null)
        {
            return UsualGrace;
        }

        if (time != "0s" && UnitAmounts.IsWithin(time, LongestGrace))
        {
            return time;
        }

        unit.Note(given[^1], $"systemd gives it {(time == "0s" ? "unlimited time" : time)} to stop; pryvd kills it after {LongestGrace}");
        return LongestGrace;
    }

    private void NoteTemplate(UnitUser user)
    {
        if (unit.Name.IsTemplate)
        {
            unit.Note(user.NeedsInstance ? "User" : "ExecStart", $"the unit is a template; 'pryvd component import {unit.Name.Template("NAME")}' creates the component for one of its instances{(user.NeedsInstance ? ", which also determines the user" : ". In this component, 'count' sets the number of instances, and the instance number (from 0) replaces the name after the @")}");
        }
    }

    /// <summary>
    /// Adds a note about the services that the unit requires. Basic system services are skipped, because they are up before pryvd
    /// starts.
    /// </summary>
    private void NoteNeeds()
    {
        var needed = unit.Of("Requires", "BindsTo", "Requisite");
        var others = needed.SelectMany(unit.Words).Where(other => other.EndsWith(".service", StringComparison.Ordinal) && !OfMachine().IsMatch(other)).Distinct().ToList();
        if (others.Count > 0)
        {
            unit.Note(needed.First(setting => unit.Words(setting).Contains(others[0])), $"does not wait for {string.Join(", ", others)}; it is restarted if it fails without them, and 'constraints' can keep it on nodes that have them");
        }

        if (needed.FirstOrDefault(setting => setting.Value.Contains(".socket", StringComparison.Ordinal)) is { } socket)
        {
            unit.Note(socket, UnitAdvice.For("Sockets")!);
        }
    }

    [GeneratedRegex(@"^(sleep|suspend|hibernate|hybrid-sleep|suspend-then-hibernate|shutdown|reboot|poweroff|halt|kexec|umount|final)\.target\z", RegexOptions.CultureInvariant)]
    private static partial Regex OtherTimes();

    [GeneratedRegex("^(systemd-|network|NetworkManager|syslog|rsyslog|dbus|local-fs|nss-|cloud-|chrony|ntp)", RegexOptions.CultureInvariant)]
    private static partial Regex OfMachine();
}
