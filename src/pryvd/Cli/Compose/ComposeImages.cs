using System.Text.Json.Nodes;
using Grpc.Core;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Specs.Compose;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

/// <summary>The commands that get new images, which the next 'up' or 'run' then uses.</summary>
internal static class ComposeImages
{
    public static Verb Pull(ComposeNoun noun)
    {
        var (services, quiet) = (Services(), Flag("--quiet", "Print no summary", "-q"));
        var withDeps = Flag("--include-deps", "Also pull for the services that these depend on");
        var skipsBuilds = Flag("--ignore-buildable", "Skip the images that can be built");
        var tolerates = Flag("--ignore-pull-failures", "Pull the other images if one fails");
        var verb = new Verb(
            "pull",
            "Pull images for the next 'up' or 'run'; running services do not change",
            "pryvd compose pull"
        )
        {
            services,
            withDeps,
            skipsBuilds,
            tolerates,
            quiet,
        };
        return noun.With(verb, async (call, project) =>
        {
            var named = project.Select(call.Optional(services) ?? []);
            var converted = await ConvertedProject.LoadAsync(project, named);
            var pulled = converted
                .Details(call.Value(withDeps) ? project.Model.WithDependencies(named) : named)
                .Where(service =>
                    service.IsPulled(isRequested: true)
                    && !converted.IsUnnamed(service)
                    && !(service.HasBuild && call.Value(skipsBuilds))
                );
            var ids = new Dictionary<string, string>(StringComparer.Ordinal);
            await using var resolver = new ImageResolver(call) { IsPulled = _ => true };
            foreach (var image in pulled.Select(service => service.Image).Distinct())
            {
                var isOptional = call.Value(tolerates) || converted.Imported.Builds.Any(build => build.Image == image);
                try
                {
                    ids[image] = (await resolver.ResolveAsync(image, [])).ImageId;
                }
                catch (RpcException failure) when (isOptional && failure.StatusCode == StatusCode.ResourceExhausted)
                {
                    Report.Note(call.Terminal, failure.Status.Detail);
                }
            }

            return await StageAsync(call, converted, ids, call.Value(quiet));
        });
    }

    public static Verb Build(ComposeNoun noun)
    {
        var (services, quiet) = (Services(), Flag("--quiet", "Show the output only of slow or failed builds", "-q"));
        var withDeps = Flag("--with-dependencies", "Also build for the services that these depend on");
        var noCache = Flag("--no-cache", "Do not use the build cache");
        var pull = Flag("--pull", "Pull newer versions of the base images");
        var arguments = Repeated("--build-arg", "KEY=VALUE", "Set a build argument");
        var verb = new Verb("build", "Build images on this machine for the next 'up' or 'run'", "pryvd compose build web")
        {
            services,
            withDeps,
            noCache,
            pull,
            arguments,
            quiet,
        };
        return noun.With(verb, async (call, project) =>
        {
            var named = project.Select(call.Optional(services) ?? []);
            var converted = await ConvertedProject.LoadAsync(project, named);
            var images = converted
                .Details(call.Value(withDeps) ? project.Model.WithDependencies(named) : named)
                .Select(service => service.Image);
            var options = new[] { noCache, pull }
                .Where(call.Value)
                .Select(flag => flag.Name)
                .Concat((call.Value(arguments) ?? []).Select(pair => $"--build-arg={pair}"));
            List<ServiceBuild> builds =
            [
                .. converted
                    .Imported.Builds.Where(build => images.Contains(build.Image))
                    .Select(build => build with { Options = [.. build.Options, .. options] }),
            ];
            var ids = new Dictionary<string, string>(StringComparer.Ordinal);
            await using var resolver = new ImageResolver(call)
            {
                Builds = builds,
                BuildFolder = project.Selection.Folder!,
                IsVerbose = !call.Value(quiet),
            };
            foreach (var build in builds)
            {
                ids[build.Image] = (await resolver.ResolveAsync(build.Image, [])).ImageId;
            }

            return await StageAsync(call, converted, ids, call.Value(quiet));
        });
    }

    private static async Task<int> StageAsync(Call call, ConvertedProject converted, Dictionary<string, string> ids, bool isQuiet)
    {
        await converted.StageAsync(ids);
        var json = new JsonObject
        {
            ["images"] = new JsonObject(ids.Select(image => KeyValuePair.Create(image.Key, (JsonNode?)image.Value))),
        };
        call.Output.Print(json, isQuiet ? [] : [.. ids.Keys.Select(image => $"{image} is ready for 'pryvd compose up -d'.")]);
        return ExitCode.Done;
    }
}
