using System.Text;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Guard.Units;

/// <summary>The properties of an instance's unit; see systemd.service(5), systemd.exec(5) and systemd.resource-control(5).</summary>
internal static class UnitProperties
{
    private const long MicrosecondsPerMs = 1_000;

    // The systemd unit of the guard process, which supervises the instances. At shutdown, systemd stops this unit before the
    // instances' units. The guard can then stop each instance as its component file specifies. systemd stops any remaining units
    // afterwards, while the network is still up.
    private const string GuardUnit = "pryvd-guard.service";

    private static readonly bool _hasSeLinux = File.Exists("/sys/fs/selinux/enforce");

    // The folders from which SELinux allows systemd to execute programs. Each program runs in the SELinux domain that the policy
    // assigns to it.
    private static readonly string[] _programFolders = ["/usr/", "/bin/", "/sbin/"];

    // The environment variables that systemd sets automatically when a service runs as a given user.
    private static readonly string[] _implicitVariables = ["HOME", "USER", "LOGNAME", "SHELL", "LANG"];

    /// <param name="message">The message to which the property list is appended.</param>
    /// <param name="environment">Path of the environment file.</param>
    /// <param name="slice">The systemd slice that contains all instances of this node.</param>
    public static void Append(BusMessage message, GuardUnitOrder unit, RunKey key, string environment, string slice)
    {
        var request = unit.Order;
        var command = CommandOf(request.Command, _hasSeLinux);
        message.Array("(sv)", list =>
        {
            list.Property("Description", "s", v => v.Text($"{key} of pryvd"))
                .Property("Slice", "s", v => v.Text(slice))
                .Property("After", "as", v => v.Strings(["network.target", "remote-fs.target"]))
                .Property("Before", "as", v => v.Strings([GuardUnit]))
                .Property("Type", "s", v => v.Text("exec"))
                .Property("ExecStart", "a(sasb)", v =>
                    v.Array("(sasb)", a =>
                        a.Struct("sasb", line => line.Text(command[0]).Strings(command.Select(EscapeDollars)).Flag(false))
                    )
                )
                .Property("WorkingDirectory", "s", v => v.Text(request.WorkingDirectory))
                .Property("EnvironmentFiles", "a(sb)", v =>
                    v.Array("(sb)", a => a.Struct("sb", file => file.Text(environment).Flag(false)))
                )
                .Property("UnsetEnvironment", "as", v =>
                    v.Strings(
                        _implicitVariables.Where(name =>
                            !request.Environment.Any(line => line.StartsWith(name + "=", StringComparison.Ordinal))
                        )
                    )
                );
            AppendOutput(list, $"{InstanceId.FromNumber(request.Component, request.Ordinal)}");
            AppendStopSettings(list, unit);
            AppendLimits(list, unit);
            if (request.User.Length > 0)
            {
                list.Property("User", "s", v => v.Text(request.User));
            }

            if (request.Capabilities.Count > 0)
            {
                list.Property("AmbientCapabilities", "t", v => v.Long((long)Capabilities.Mask(request.Capabilities)));
            }
        });
    }

    /// <summary>
    /// Returns the command line, prefixed with 'nice' if SELinux would block the program. SELinux does not let systemd execute
    /// files labelled as data, such as artifacts below /var/lib. However, systemd may execute 'nice', which then runs the program
    /// as an unconfined service. The prefix has no other effect.
    /// </summary>
    internal static IReadOnlyList<string> CommandOf(IReadOnlyList<string> command, bool hasSeLinux) =>
        !hasSeLinux || _programFolders.Any(folder => command[0].StartsWith(folder, StringComparison.Ordinal))
            ? command
            : ["/usr/bin/nice", "-n", "0", "--", .. command];

    // Escapes dollar signs, because systemd would otherwise expand ${NAME} a second time. ExecStartEx with no-env-expand is not
    // an option: systemd 252 cannot reload that setting, so the unit would lose its slice and command after a daemon-reload.
    private static string EscapeDollars(string argument) => argument.Replace("$", "$$", StringComparison.Ordinal);

    private static void AppendOutput(BusMessage list, string instance) =>
        list.Property("StandardInput", "s", v => v.Text("null"))
            .Property("StandardOutput", "s", v => v.Text("journal"))
            .Property("StandardError", "s", v => v.Text("journal"))
            .Property("SyslogIdentifier", "s", v => v.Text(instance))
            .Property("SyslogLevelPrefix", "b", v => v.Flag(false))
            .Property("LogExtraFields", "aay", v =>
                v.Array("ay", a => a.Bytes(Encoding.UTF8.GetBytes($"PRYVD_INSTANCE={instance}")))
            );

    // Appends the systemd unit's stop settings. The unit stays loaded after it exits, so that a restarted guard process can still
    // read its exit status. Normally the guard process sends the stop signals itself, so the signal and timeout here apply only
    // to leftover processes and manual stops.
    private static void AppendStopSettings(BusMessage list, GuardUnitOrder unit) =>
        list.Property("RemainAfterExit", "b", v => v.Flag(true))
            .Property("KillMode", "s", v => v.Text("control-group"))
            .Property("KillSignal", "i", v => v.Number('i', unit.StopSignal))
            .Property("TimeoutStopUSec", "t", v => v.Long(Math.Max(1, unit.StopGraceMs) * MicrosecondsPerMs))
            .Property("IgnoreSIGPIPE", "b", v => v.Flag(false))
            .Property("OOMPolicy", "s", v => v.Text("kill"));

    private static void AppendLimits(BusMessage list, GuardUnitOrder unit)
    {
        if (unit.MemoryBytes > 0)
        {
            list.Property("MemoryMax", "t", v => v.Long(unit.MemoryBytes));
        }

        if (unit.CpuMillis > 0)
        {
            // systemd expects the CPU quota in microseconds of processor time per second.
            list.Property("CPUQuotaPerSecUSec", "t", v => v.Long(unit.CpuMillis * MicrosecondsPerMs));
        }

        if (unit.Tasks > 0)
        {
            list.Property("TasksMax", "t", v => v.Long(unit.Tasks));
        }
    }
}
