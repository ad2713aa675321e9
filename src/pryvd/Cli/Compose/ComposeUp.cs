using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

internal static class ComposeUp
{
    public static Verb Up(ComposeNoun noun)
    {
        var (services, options) = (Services(), new DeployOptions());
        var detach = Flag("--detach", "End when the services are healthy, instead of following their output", "-d");
        var wait = Flag("--wait", "The same as --detach");
        var noDeps = Flag("--no-deps", "Leave the services that these depend on as they are");
        var noStart = Flag("--no-start", "Do not start stopped or new services");
        var noRecreate = Flag("--no-recreate", "Do not change services that are already deployed");
        var recreate = Flag("--force-recreate", "Also give unchanged services new containers");
        var scale = Repeated("--scale", "SERVICE=N", "The number of containers of a service");
        var verb = new Verb(
            "up",
            "Deploy and start services. Ctrl-C never stops them",
            "pryvd compose up -d",
            "pryvd compose up -d --build web"
        )
        {
            services,
            detach,
            wait,
            noDeps,
            noStart,
            noRecreate,
            recreate,
            scale,
        };
        return noun.With(options.AddTo(verb), async (call, project) =>
        {
            if (call.Value(recreate) && call.Value(noRecreate))
            {
                throw CliException.Usage("--force-recreate and --no-recreate cannot be combined.");
            }

            var named = Require(project, call.Optional(services));
            var all = call.Value(noDeps) ? named : project.Model.WithDependencies(named);
            var deployer = options.Read(Scaled(project, call.Value(scale) ?? [])) with { NoRecreate = call.Value(noRecreate) };
            if (call.Value(recreate) && await project.Services.FindAsync() is { } current)
            {
                await ContainerDiscard.RunAsync(call, current.Component, named);
            }

            var before = await deployer.DeployAsync(all, call.Value(noStart) ? [] : all);
            var code =
                call.Value(recreate) && before is not null
                    ? await ComposeLifecycle.RestartAsync(noun, project, await UntouchedAsync(project, before, named))
                    : ExitCode.Done;
            if (code != ExitCode.Done || call.Value(detach) || call.Value(wait) || call.Value(noStart))
            {
                return code;
            }

            Report.Note(
                call.Terminal,
                "following the output. The services keep running after Ctrl-C; 'pryvd compose stop' stops them."
            );
            return await ComposeOutput.FollowUntilExitAsync(noun, project, named);
        });
    }

    public static Verb Create(ComposeNoun noun)
    {
        var (services, options) = (Services(), new DeployOptions());
        var noRecreate = Flag("--no-recreate", "Do not change services that are already deployed");
        var verb = new Verb("create", "Deploy services without starting them", "pryvd compose create") { services, noRecreate };
        return noun.With(options.AddTo(verb), async (call, project) =>
        {
            var deployer = options.Read(project) with { NoRecreate = call.Value(noRecreate) };
            await deployer.DeployAsync(project.Model.WithDependencies(Require(project, call.Optional(services))), started: []);
            return ExitCode.Done;
        });
    }

    private static IReadOnlyList<string> Require(LocalProject project, string[]? named) =>
        project.Select(named ?? []) is [_, ..] selected
            ? selected
            : throw CliException.Failed("No service is selected.", "name a service, or select its profile with --profile");

    private static LocalProject Scaled(LocalProject project, string[] counts)
    {
        var services = new JsonObject();
        foreach (var pair in counts)
        {
            if (
                pair.Split('=') is not [var service, var text]
                || !int.TryParse(text, out var count)
                || count is < 0 or > Model.Components.SpecLimits.PartCount
            )
            {
                throw CliException.Usage(
                    $"'{pair}' is not SERVICE=N with a number from 0 to {Model.Components.SpecLimits.PartCount}."
                );
            }

            services[project.Select(service)[0]] = new JsonObject { ["deploy"] = new JsonObject { ["replicas"] = count } };
        }

        return project.Override(services);
    }

    /// <summary>Returns the services that still run in the containers from before the deploy.</summary>
    public static async Task<List<string>> UntouchedAsync(LocalProject project, Component before, IReadOnlyList<string> services)
    {
        IEnumerable<(string Service, string Id, long Run)> RunsIn(Component component) =>
            ProjectServices
                .ContainersOf(component, services)
                .Where(item => item.Container.State is "healthy" or "unhealthy" or "starting")
                .Select(item => (item.Service, item.Container.Id, item.Container.Run));

        var now = await project.RequireDeployedAsync();
        return [.. RunsIn(before).Intersect(RunsIn(now.Component)).Select(run => run.Service).Distinct()];
    }
}
