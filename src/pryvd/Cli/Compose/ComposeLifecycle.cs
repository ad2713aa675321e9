using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

/// <summary>The commands that stop and start deployed services, without changing their settings.</summary>
internal static class ComposeLifecycle
{
    public static Verb Start(ComposeNoun noun)
    {
        var (services, refresher) = (Services(), new FileRefresher());
        var verb = new Verb("start", "Start deployed services and those that they depend on", "pryvd compose start web")
        {
            services,
            Flag("--wait", "Wait until they are healthy, which is the default"),
        };
        return noun.With(refresher.AddTo(verb), async (call, project) =>
        {
            var named = project.Select(call.Optional(services) ?? []);
            var current = await project.RequireDeployedAsync();
            if (!named.Intersect(ProjectServices.NamesIn(current.Component)).Any())
            {
                throw CliException.Failed(
                    $"{Lines.Names([.. named])} cannot start before a deploy.",
                    "use 'pryvd compose up -d' instead"
                );
            }

            var all = project.Model.WithDependencies(
                await WithoutUnstartedAsync(project, current, call.Optional(services) ?? [])
            );
            if (await refresher.RunAsync(project, current.Component, all.Except(Running(project, current, all))))
            {
                current = await project.RequireDeployedAsync();
            }

            await StartAsync(project, current, all);
            return ExitCode.Done;
        });
    }

    public static Verb Stop(ComposeNoun noun)
    {
        var (services, grace) = (Services(), new StopTimeOption());
        return noun.With(
            new Verb("stop", "Stop services until they are started again", "pryvd compose stop web") { services, grace.Option },
            (call, project) => StopAsync(noun, project, call.Optional(services) ?? [], grace)
        );
    }

    public static Verb Restart(ComposeNoun noun)
    {
        var (services, refresher, grace) = (Services(), new FileRefresher(), new StopTimeOption());
        var verb = new Verb(
            "restart",
            "Restart services with their deployed settings and your mounted files",
            "pryvd compose restart web"
        )
        {
            services,
            Flag("--no-deps", "Restart no other service, which is the default"),
            grace.Option,
        };
        return noun.With(refresher.AddTo(verb), async (call, project) =>
        {
            project.Select(call.Optional(services) ?? []);
            if (await FindAsync(project) is not { } current)
            {
                return ExitCode.Done;
            }

            var named = await WithoutUnstartedAsync(project, current, call.Optional(services) ?? []);
            var running = Running(project, current, named);
            var stopped = named.Except(running).ToList();
            await grace.ApplyAsync(project, current.Component, running);
            if (await refresher.RunAsync(project, current.Component, named))
            {
                var updated = running.Except(await ComposeUp.UntouchedAsync(project, current.Component, running)).ToList();
                current = await project.RequireDeployedAsync();
                running.RemoveAll(updated.Contains);
                updated.ForEach(service =>
                    Report.Note(call.Terminal, $"{project.Name}/{service} has restarted with its edited files.")
                );
            }

            await StartAsync(project, current, stopped);
            return await RestartAsync(noun, project, running);
        });
    }

    public static Verb Down(ComposeNoun noun)
    {
        var (services, yes, grace) = (Services(), Flags.Yes(), new StopTimeOption());
        var volumes = Flag("--volumes", "Delete the project with its volumes. This can be undone", "-v");
        var orphans = Flag("--remove-orphans", "Also stop the services that are no longer in the file, which is the default");
        var verb = new Verb(
            "down",
            "Stop the project and remove its containers. Its data, standby and backups stay",
            "pryvd compose down"
        )
        {
            services,
            volumes,
            orphans,
            grace.Option,
            yes,
        };
        return noun.With(verb, async (call, project) =>
        {
            var named = call.Optional(services) ?? [];
            if (named.Length > 0 && (call.Value(volumes) || call.Value(orphans)))
            {
                throw CliException.Usage(
                    "-v and --remove-orphans apply only to a whole project.",
                    "to give one service an empty volume, rename the volume in the file"
                );
            }

            var existing = await ExistingProject.LoadAsync(call, project.Name);
            FolderSync.NoteLiveData(
                call,
                existing.Record,
                existing.Versions.Take(1).SelectMany(version => version.Parts).SelectMany(part => part.Folders.Values)
            );
            if (!call.Value(volumes))
            {
                // As under docker compose, the services that depend on the named ones go down with them.
                var dependents = project
                    .Select()
                    .Where(service => project.Model.WithDependencies([service]).Intersect(named).Any());
                return await StopAsync(noun, project, [.. named.Union(dependents)], grace, removes: true);
            }

            if (await FindAsync(project) is { } current)
            {
                project.RequireSame(existing);
                await grace.ApplyAsync(project, current.Component, ProjectServices.NamesIn(current.Component));
                await new VolumeRemover(project).RemoveAsync(current.Component, call.Value(yes));
            }

            return ExitCode.Done;
        });
    }

    public static Task<int> RestartAsync(ComposeNoun noun, LocalProject project, IEnumerable<string> services) =>
        noun.ForwardEachAsync(
            project.Call,
            services.Select(service => new[] { "component", "restart", $"{project.Name}/{service}", "--yes" })
        );

    /// <summary>Returns the running services, each after those that it depends on.</summary>
    private static List<string> Running(LocalProject project, GetComponentReply current, IEnumerable<string> services) =>
        [
            .. ProjectServices
                .ContainersOf(current.Component, services)
                .Where(item =>
                    item.Container.State is not ("stopped" or ComponentFormatter.Scheduled)
                    && !ProjectServices.HasExited(item.Container)
                )
                .Select(item => item.Service)
                .Distinct()
                .OrderBy(service => project.Model.WithDependencies([service]).Count),
        ];

    /// <summary>Returns the named services, or else all that would have a container under docker compose.</summary>
    private static async Task<IReadOnlyList<string>> WithoutUnstartedAsync(
        LocalProject project,
        GetComponentReply current,
        string[] named
    )
    {
        var selected = project
            .Select(named)
            .Except(
                project
                    .Model.Services.Where(service => service.IsScaledToZero)
                    .Select(service => service.Name)
                    .Intersect(current.Component.StoppedServices)
            );
        if (named.Length > 0 || current.Component.StoppedServices.Count == 0)
        {
            return [.. selected];
        }

        var existing = await ExistingProject.LoadAsync(project.Call, project.Name);
        var unstarted = selected.Intersect(existing.Record.Unstarted ?? []).Intersect(current.Component.StoppedServices).ToList();
        if (unstarted.Count > 0)
        {
            Report.Note(
                project.Call.Terminal,
                $"these services were never started, and wait for 'pryvd compose up -d': {Lines.Names(unstarted)}."
            );
        }

        return [.. selected.Except(unstarted)];
    }

    private static async Task StartAsync(LocalProject project, GetComponentReply current, IEnumerable<string> named)
    {
        var deployed = ProjectServices.NamesIn(current.Component);
        if (named.Intersect(deployed).ToList() is not [_, ..] services)
        {
            return;
        }

        var start = new ServiceStart(project.Call, project.Name, current.Component, services)
        {
            IsPartial = services.Count < deployed.Count,
        };
        if (start.Change is { } change)
        {
            await project.Services.ChangeAsync(change);
        }

        await start.StartProjectAsync();
        await start.WaitAsync();
        Print(project, "started", services);
    }

    private static async Task<int> StopAsync(
        ComposeNoun noun,
        LocalProject project,
        string[] named,
        StopTimeOption grace,
        bool removes = false
    )
    {
        var selected = project.Select(named);
        if (await FindAsync(project) is not { } current)
        {
            return ExitCode.Done;
        }

        var affected = named.Length > 0 ? selected : ProjectServices.NamesIn(current.Component);
        await grace.ApplyAsync(project, current.Component, affected);
        if (removes)
        {
            await ContainerDiscard.RunAsync(project.Call, current.Component, affected);
        }

        if (named.Length == 0)
        {
            return await noun.ForwardAsync(project.Call, "component", "stop", project.Name, "--yes");
        }

        var services = selected.Intersect(ProjectServices.NamesIn(current.Component)).ToList();
        await project.Services.ChangeAsync(new ServiceChange { Stop = { services } });
        await project.Services.WaitStoppedAsync(services);
        Print(project, "stopped", services);
        return ExitCode.Done;
    }

    private static async Task<GetComponentReply?> FindAsync(LocalProject project)
    {
        var current = await project.Services.FindAsync();
        if (current is null)
        {
            Report.Note(project.Call.Terminal, $"{project.Name} is not deployed, so there is nothing to do.");
        }

        return current;
    }

    private static void Print(LocalProject project, string outcome, List<string> services) =>
        project.Call.Output.Print(
            new JsonObject { [outcome] = JsonText.Array(services, service => (JsonNode)service) },
            [.. services.Select(service => $"{project.Name}/{service} has {outcome}.")]
        );
}
