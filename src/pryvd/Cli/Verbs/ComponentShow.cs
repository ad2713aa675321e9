using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;
using Pryvd.Model.Messages;
using Pryvd.Summaries;
using HostPattern = Pryvd.Model.Components.HostPattern;
using RouteSpec = Pryvd.Model.Components.RouteSpec;

namespace Pryvd.Cli.Verbs;

internal static class ComponentShow
{
    private const int MaxTextWidth = 100;

    public static Verb Create(GlobalOptions globals)
    {
        var target = ComponentArguments.Target();
        var stale = Flags.Stale();
        return new Verb(
            "show",
            "Show a component's instances and parts, and the last output of an instance that exited. -o json adds the "
                + "full component definition",
            "pryvd component show core",
            "pryvd component show core/0"
        )
        {
            target,
            stale,
        }.WithAction(globals, async call =>
        {
            var reply = await ReadAsync(call, call.Value(target), call.Mode(stale));
            var component = reply.Component;
            await PrintSummaryAsync(call, reply);
            var metrics = await CurrentMetrics.Read(call);
            var table = new TextTable(
                "INSTANCE",
                "NODE",
                "DATACENTER",
                "STATE",
                "SINCE",
                "RESTARTS",
                "VERSION",
                "CORES",
                "MEMORY",
                "PORTS",
                "DETAIL",
                "LAST EXIT",
                "PLACEMENT"
            );
            foreach (var instance in component.Instances)
            {
                var since = ComponentFormatter.SinceMs(instance) == 0 ? "" : call.Output.Time(instance.SinceMs);
                table.Row([
                    instance.Id,
                    instance.Node,
                    instance.Datacenter,
                    ComponentFormatter.StateOf(instance),
                    since,
                    instance.Restarts is { } ends ? $"{ends.Count}" : "",
                    $"{instance.SpecVersion}",
                    .. metrics.ForInstances([instance]),
                    ComponentFormatter.Ports(instance),
                    instance.Detail,
                    instance.Restarts is { } last ? $"{call.Output.Time(last.LastMs)}: {last.Last}" : "",
                    instance.Node == ""
                        ? $"it has no node; '{Suggestion.Explain.For(instance.Id)}' shows what it is waiting for"
                        : instance.Reason,
                ]);
            }

            call.Output.Print(
                () => ToJson(reply, metrics),
                call.Project is null ? table : ServiceStatus.Table(ServiceStatus.ListOf(component)),
                $"project {component.Name} is {ComponentFormatter.State(component)} and runs nowhere."
            );
            if (!call.Output.IsJson && component.Update is { Approved: > 0 } update)
            {
                Report.Note(call.Terminal, $"Until this update ends, new and moved containers get version {update.Approved}.");
            }

            if (!call.Output.IsJson && ComponentFormatter.UpdateNote(component) is { } note)
            {
                Report.Note(call.Terminal, note);
            }

            await PartLines.Print(call, component);
            PrintRuns(call, component);
            PrintStandbys(call, component);
            await LastOutput.Print(call, component.Instances.FirstOrDefault(ComponentFormatter.HasExited));
            call.Output.Age(reply.Info);
        });
    }

    /// <summary>Reads a component with the states of its parts. If the target is an instance, the others are left out.</summary>
    public static async Task<GetComponentReply> ReadAsync(Call call, string target, ReadMode mode)
    {
        var name = await TargetNames.WithoutServiceAsync(call, target, mode);
        var request = new GetComponentRequest
        {
            Name = name.Split('/')[0],
            Mode = mode,
            Parts = true,
        };
        var reply = await call.Read(options => call.Daemon.Components.GetComponentAsync(request, options));
        if (reply is { Info.Stale: false } && reply.Component.Instances.Any(instance => instance.Role != ""))
        {
            reply.Component = await WithPositions(call, reply.Component);
        }

        if (name != request.Name)
        {
            KeepOnly(reply.Component, name);
        }

        return reply;
    }

    public static JsonObject ToJson(GetComponentReply reply, CurrentMetrics metrics) =>
        new()
        {
            ["component"] = ComponentJson.Component(reply.Component),
            ["info"] = JsonViews.Info(reply.Info),
            ["figures"] = metrics.Json(reply.Component.Instances),
            ["last_drill"] = reply.LastDrill is not { } drill
                ? null
                : new JsonObject
                {
                    ["time"] = Times.Rfc3339(drill.EndedMs),
                    ["outcome"] = drill.Outcome,
                    ["message"] = drill.Message,
                },
        };

    /// <summary>Prints whether the sites serve, and what the loss of a machine would cost.</summary>
    private static async Task PrintSummaryAsync(Call call, GetComponentReply reply)
    {
        if (call.Output.IsJson)
        {
            return;
        }

        var sites = ServiceStatus.SitesOf(reply.Component).Where(site => !HostPattern.IsPattern(site.Host)).ToList();
        var routes =
            sites.Count == 0
                ? []
                : (await call.Read(options => call.Daemon.Routes.ListRoutesAsync(new ListRoutesRequest(), options))).Routes;
        var lines = sites
            .Select(site =>
                Describe(site, routes.Select(route => route.WithRules ?? route).FirstOrDefault(route => route.Host == site.Host))
            )
            .Concat(reply.MachineLoss)
            .ToList();
        if (reply.Component.Safety?.BackupInterval is { } interval)
        {
            lines.Add(Planning.BackupIntervals.Describe(interval));
        }

        if (reply.LastDrill is { } drill)
        {
            lines.Add($"Last drill, {call.Output.Time(drill.EndedMs)}, {drill.Outcome}: {Sentence.WithPeriod(drill.Message)}");
        }

        var width = call.Terminal.OutIsTerminal ? Math.Min(call.Terminal.Width, MaxTextWidth) : MaxTextWidth;
        foreach (
            var line in lines
                .SelectMany(text => TextTable.Wrap(Visible.Sanitize(text), width))
                .Concat(lines.Count > 0 ? [""] : [])
        )
        {
            call.Terminal.Out.WriteLine(line);
        }
    }

    private static string Describe(RouteSpec site, Route? route)
    {
        var targets = site.Path == "" ? route?.Targets : route?.Paths.FirstOrDefault(path => path.Path == site.Path)?.Targets;
        var nodes = targets?.Select(item => item.Node).Distinct().Order(StringComparer.Ordinal).ToList() ?? [];
        return nodes.Count > 0
            ? $"{SiteSummaries.UrlOf(site)} is served from {string.Join(", ", nodes)}."
            : $"{SiteSummaries.UrlOf(site)} is down: nothing healthy is behind it.";
    }

    /// <summary>Prints the standby copies of the instances' data, to which the instances can fail over.</summary>
    private static void PrintStandbys(Call call, Component component)
    {
        var withStandby = component.Instances.Where(instance => instance.Standby is not null).ToList();
        if (call.Output.IsJson || withStandby.Count == 0)
        {
            return;
        }

        var table = new TextTable("STANDBY OF", "ON", "AGE", "PAUSE", "PROBLEM");
        foreach (var instance in withStandby)
        {
            var (standby, now) = (instance.Standby, call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds());
            var age = standby.MomentMs == 0 ? "" : Age.Format(Math.Max(0, now - standby.MomentMs));
            table.Row(
                call.NameOf(instance.Id),
                standby.Node,
                standby.InSync ? standby.Summary?.State ?? "in sync" : age,
                standby.HeldMs == 0 ? "" : $"{standby.HeldMs} ms",
                standby.Problem
            );
        }

        call.Terminal.Out.WriteLine();
        table.Print(call.Terminal);
        foreach (var promise in withStandby.Select(instance => PromiseOf(instance.Standby)).OfType<string>().Distinct())
        {
            call.Terminal.Out.WriteLine(Visible.Sanitize(promise));
        }
    }

    private static string? PromiseOf(Standby standby)
    {
        if (standby is { InSync: true, Gated: true })
        {
            return "The gate is on: a failover keeps every write that had returned before anything was sent.";
        }

        return standby.WithoutGate.Length > 0
            ? $"The gate is off, because {standby.WithoutGate}. Flushes wait for the standby, and a failover keeps those."
            : null;
    }

    /// <summary>Prints the next start time and the past executions of scheduled instances.</summary>
    private static void PrintRuns(Call call, Component component)
    {
        var scheduled = component
            .Instances.Select(instance => (instance.Id, instance.NextRunMs, instance.Runs))
            .Concat(
                component
                    .Instances.SelectMany(instance => instance.PartStates)
                    .Select(part => (part.Id, part.NextRunMs, part.Runs))
            )
            .Where(item => item.NextRunMs > 0 || item.Runs.Count > 0)
            .ToList();
        if (call.Output.IsJson || scheduled.Count == 0)
        {
            return;
        }

        var table = new TextTable("RUN OF", "STARTED", "TOOK", "RESULT");
        foreach (var instance in scheduled)
        {
            table.Row(
                call.NameOf(instance.Id),
                instance.NextRunMs == 0 ? "" : call.Output.Time(instance.NextRunMs),
                "",
                instance.NextRunMs == 0 ? "no further run" : "next"
            );
            foreach (var run in instance.Runs)
            {
                table.Row(
                    call.NameOf(instance.Id),
                    call.Output.Time(run.StartMs),
                    DurationText.Format(TimeSpan.FromMilliseconds(run.EndMs - run.StartMs)),
                    run.Failure == "" ? "done" : $"failed: {run.Failure}"
                );
            }
        }

        call.Terminal.Out.WriteLine();
        table.Print(call.Terminal);
    }

    /// <summary>Fetches the replication positions from the leader. Without a leader, returns the component unchanged.</summary>
    private static async Task<Component> WithPositions(Call call, Component component)
    {
        try
        {
            var known = (
                await call.Once(options =>
                    call.Daemon.Components.GetReplicasAsync(new GetComponentRequest { Name = component.Name }, options)
                )
            ).Component;
            foreach (var instance in known.Instances)
            {
                instance.PartStates.Add(component.Instances.FirstOrDefault(item => item.Id == instance.Id)?.PartStates ?? []);
            }

            known.Services.Add(component.Services);
            return known;
        }
        catch (RpcException) when (!call.Stop.IsCancellationRequested)
        {
            return component;
        }
    }

    private static void KeepOnly(Component component, string id)
    {
        var instance = component.Instances.FirstOrDefault(item => item.Id == id)
            ?? throw new CliException(
                ExitCode.NotFound,
                $"There is no instance {Visible.Sanitize(id)}; '{Suggestion.Show.For(component.Name)}' lists the instances."
            );
        component.Services.Clear();
        component.Instances.Clear();
        component.Instances.Add(instance);
    }
}
