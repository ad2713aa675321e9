using System.Diagnostics;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Logs;
using Pryvd.Guard.Units;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>Runs units under a real guard and the systemd of this machine.</summary>
public sealed class SystemdLab : GuardLab
{
    protected override Driver Kind => Model.Components.Driver.Systemd;

    public string Slice => UnitNames.For(GuardFolder).Slice;

    public string UnitOf(StartRequest request) =>
        UnitNames.For(GuardFolder).Unit(request.Instance.Component, request.Instance.Ordinal);

    internal JournalReader Journal(StartRequest request) => new(UnitOf(request));

    public override string[] Output(StartRequest request) =>
        [
            .. new JournalReader(UnitOf(request))
                .ReadAsync(0, follow: false, "", CancellationToken.None)
                .ToBlockingEnumerable()
                .SelectMany(lines => lines.Lines)
                .Select(line => line.Text.ToStringUtf8()),
        ];

    /// <summary>Returns one property of the unit, as 'systemctl show' prints it.</summary>
    public string ShowProperty(StartRequest request, string property) =>
        RunCommand("systemctl", "show", "--value", "-p", property, UnitOf(request)).Trim();

    public static string RunCommand(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output;
    }

    protected override async Task EndAllAsync()
    {
        var (slice, units) = (Slice, Slice.Replace(".slice", "-*", StringComparison.Ordinal));
        await base.EndAllAsync();
        RunCommand("systemctl", "kill", "-s", "KILL", units);
        RunCommand("systemctl", "stop", slice);
        RunCommand("systemctl", "reset-failed", units);
    }
}
