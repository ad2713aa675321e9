using System.Diagnostics;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Monitoring;
using Pryvd.Model.Components;
using Pryvd.Tests.Api;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Monitoring;

/// <summary>V2: usage statistics are parsed in the formats that the kernel writes.</summary>
public sealed class MeterTests
{
    [Fact]
    public void A_process_is_read_whatever_its_name_is()
    {
        var process = ProcessTreeMeter.Parse(
            "17 (a) b (c) S 5 17 16 0 -1 4194560 100 0 0 0 150 50 25 75 20 0 1 0 1000 2000 300\n"u8
        );
        Assert.Equal(new ProcessTreeMeter.Process(5, 16, 3), process);
        Assert.Null(ProcessTreeMeter.Parse(default));
    }

    [Fact]
    public void The_first_requests_of_a_host_name_count_unless_they_came_before_the_first_poll()
    {
        var (rates, began) = (new Rates(), Stopwatch.GetTimestamp());
        rates.StartRound();
        Assert.Equal(double.NaN, rates.PerSecondFromZero("host/old", MetricKind.Requests, 1_000));

        rates.StartRound();
        Assert.Equal(0, rates.PerSecondFromZero("host/old", MetricKind.Requests, 1_000));
        Assert.InRange(
            rates.PerSecondFromZero("host/new", MetricKind.Requests, 50) * Stopwatch.GetElapsedTime(began).TotalSeconds,
            50,
            double.MaxValue
        );
    }

    [Fact]
    public void Devices_are_summed_up()
    {
        var devices =
            "Inter-|   Receive  |  Transmit\n face |bytes packets|bytes packets\n"u8
            + "    lo:  900 9 0 0 0 0 0 0 900 9 0 0 0 0 0 0\n  eth0: 1000 1 0 0 0 0 0 0  234 1 0 0 0 0 0 0\n"u8;
        Assert.Equal(1_234, NetworkMeter.Bytes(devices, name => name != "lo"));
    }

    [Fact]
    public void A_container_is_measured_by_its_control_group()
    {
        using var folder = new TemporaryFolder();
        void Write(string name, string text)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(folder.In(name))!);
            File.WriteAllText(folder.In(name), text);
        }

        Write("17/cgroup", "1:name=systemd:/other\n0::/machine.slice/a.scope\n");
        Write("18/cgroup", "0::/\n");
        Write("machine.slice/a.scope/cpu.stat", "usage_usec 2500000\nuser_usec 1\n");
        var groups = new ControlGroups(new ProcFile(), folder.In("."), folder.In("."));

        // Without the memory controller, the caller must measure the processes instead.
        Assert.Null(groups.Read(17));

        Write("machine.slice/a.scope/memory.current", "5000\n");
        Write("machine.slice/a.scope/memory.stat", "anon 1\ninactive_file 1000\n");
        Assert.Equal(new Usage(2.5, 4_000, double.NaN), groups.Read(17));
        Write(
            "machine.slice/a.scope/io.stat",
            "8:0 rbytes=1 wbytes=10 rios=7 wios=7 dbytes=0 dios=0\n8:16 rbytes=100 wbytes=0 rios=1\n"
        );
        Assert.Equal(new Usage(2.5, 4_000, 111), groups.Read(17));
        Assert.Null(groups.Read(18));
        Assert.Null(groups.Read(19));
    }

    /// <summary>The shell is a session leader, like an instance, and its child uses the memory.</summary>
    [Fact]
    public async Task A_process_is_measured_with_its_descendants()
    {
        using var shell = Process.Start(
            new ProcessStartInfo("setsid", ["sh", "-c", "head -c 50m /dev/zero | tail | (sleep 60; cat) & wait"])
            {
                RedirectStandardOutput = true,
            }
        )!;
        try
        {
            var run = new DriverInstance(InstanceId.FromNumber("web", 0), 1, 1, 1, 0, shell.Id, 0, null, null);
            var (meter, rates) = (new InstanceMeter(new ProcFile()), new Rates());
            MetricSample memory = default;
            await Within.UntilAsync(() =>
            {
                rates.StartRound();
                memory = meter.Read([run], _ => true, rates).SingleOrDefault(one => one.Measure == MetricKind.Memory);
                return memory.Value >= 50 << 20;
            });

            Assert.Equal("instance/web/0", memory.Subject);
            Assert.InRange(memory.Value, 50 << 20, 200 << 20);
            rates.StartRound();
            Assert.InRange(meter.Read([run], _ => true, rates).Single(one => one.Measure == MetricKind.Cpu).Value, 0, 64);
        }
        finally
        {
            foreach (
                var pid in Pryvd.Guard.Native.ProcessTable.All().Where(one => one.Stat.Session == shell.Id).Select(one => one.Pid)
            )
            {
                _ = Pryvd.Guard.Native.Sys.Kill(pid, 9);
            }
        }
    }
}
