using System.Security.Cryptography;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// The images that one command builds. Other commands may build the same names in the same engine at the same time, as the jobs
/// of a CI runner do. Each image therefore also gets a private tag, which identifies it and keeps the engine from deleting it.
/// </summary>
internal sealed class LocalBuilds(Call call, LocalEngine engine, string folder, bool isVerbose) : IAsyncDisposable
{
    private readonly Dictionary<string, LocalImage> _images = new(StringComparer.Ordinal);
    private readonly List<string> _privateTags = [];

    /// <summary>Returns null if no build has this name.</summary>
    public LocalImage? Find(string name) => _images.GetValueOrDefault(ImageName.Normalize(name));

    /// <summary>Builds the images in order. Services with identical build settings share one build.</summary>
    /// <param name="architecture">The architecture of the nodes.</param>
    public async Task RunAsync(IReadOnlyList<ServiceBuild> builds, string architecture)
    {
        // A Dockerfile can read the result of another build only under its shared name. Also, podman 4.3 has returned the same
        // image for simultaneous builds of one project with different files.
        using var names = await ImageNameLock.AcquireAsync(call, builds.SelectMany(build => build.Names).Distinct());
        foreach (var same in builds.GroupBy(build => build.Recipe, StringComparer.Ordinal))
        {
            var image = await BuildAsync(same.First(), [.. same.Select(build => build.Image).Distinct()], architecture);
            foreach (var name in same.SelectMany(build => build.Names))
            {
                _images[name] = image;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        using var cleanup = call.Uncancellable();
        foreach (var tag in _privateTags)
        {
            await engine.For(cleanup).UntagAsync(tag);
        }
    }

    private async Task<LocalImage> BuildAsync(ServiceBuild build, IReadOnlyList<string> names, string architecture)
    {
        var platform = build.Platform ?? $"linux/{architecture}";
        Report.Note(call.Terminal, $"building {string.Join(", ", names)} for {platform}.");
        var tag = $"localhost/pryvd-build:{RandomNumberGenerator.GetHexString(24, lowercase: true)}";
        _privateTags.Add(tag);
        await using var log = new BuildOutput(call.Terminal, isVerbose);
        var image = await engine.BuildAsync(build, names, tag, platform, folder, log);
        await RequireOwnInputsAsync(build);
        if (build.Platform is null)
        {
            image.RequireArchitecture(architecture);
        }

        return image;
    }

    /// <summary>The lock does not reach other programs, or jobs that share the engine but not the temporary folder.</summary>
    private async Task RequireOwnInputsAsync(ServiceBuild build)
    {
        foreach (var input in build.Inputs.Except(build.Names))
        {
            if (Find(input) is { } own && (await engine.InspectAsync(input))?.Id != own.Id)
            {
                throw CliException.Failed(
                    $"Another build on this machine replaced the image {input} while {build.Image} was built from it. Nothing "
                        + "was changed in the cluster.",
                    "run the command again; jobs that share a container engine wait for each other if they also share TMPDIR"
                );
            }
        }
    }
}
