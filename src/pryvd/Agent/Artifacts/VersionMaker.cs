using System.ComponentModel;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Images;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Artifacts;

/// <summary>Installs a version on this node: fetches, unpacks and prepares it, each step once.</summary>
/// <param name="driver">Runs prepare steps. If null, the daemon runs them itself.</param>
/// <param name="images">Loads container images.</param>
internal sealed class VersionMaker(AgentSelf self, ArtifactFetcher fetcher, UnpackLimits limits, IDriver? driver = null, NodeImages? images = null)
{
    private const int MaxPrepareOutput = 1 << 20;

    private readonly Lock _tidying = new();

    public VersionFolders Folders { get; } = new(self.Paths);

    /// <summary>As for <see cref="Tidy"/>. With it, a disk that is getting full is tidied before another version is fetched.</summary>
    public Func<string, string, VersionStay>? StayOf { get; init; }

    /// <summary>Installs the version unless it is already installed.</summary>
    /// <param name="configuration">Used by prepare steps.</param>
    /// <param name="staged">Called when fetching starts and when preparing starts.</param>
    /// <exception cref="ArtifactException">The version could not be installed.</exception>
    public async Task MakeAsync(VersionKey key, ComponentSpec spec, Configuration configuration, Action<VersionStage> staged, CancellationToken cancel)
    {
        try
        {
            var folder = self.Paths.Version(key);
            if (!Folders.Begin(key) || (spec.Image is not null && !await Task.Run(() => images!.Has(folder), cancel)))
            {
                await MakeAsync(key, spec, configuration, folder, staged, cancel);
            }
        }
        finally
        {
            Folders.End(key);
        }
    }

    /// <summary>Deletes versions that are no longer needed.</summary>
    /// <param name="stayOf">Returns the retention for a component and the content hash of a version.</param>
    /// <exception cref="IOException">A folder could not be deleted.</exception>
    public void Tidy(Func<string, string, VersionStay> stayOf)
    {
        lock (_tidying)
        {
            Folders.Tidy(stayOf, folder => images?.Forget(folder));
        }
    }

    private async Task MakeAsync(VersionKey key, ComponentSpec spec, Configuration configuration, string folder, Action<VersionStage> staged, CancellationToken cancel)
    {
        try
        {
            if (StayOf is { } stayOf && spec.Artifact is { } next && ArtifactStore.IsGettingFull(self.Paths.Data, next.Size))
            {
                await Task.Run(() => Tidy(stayOf), cancel);
            }

            var artifact = spec.Artifact is { } reference ? await fetcher.FetchAsync(reference, () => staged(VersionStage.Fetching), cancel) : null;
            if (spec.Image is not null)
            {
                staged(VersionStage.Preparing);
            }

            await fetcher.Store.WithSpaceAsync(() => Task.Run(() => Unpack(folder, spec, artifact), cancel));
            if (spec.Prepare.Count > 0)
            {
                staged(VersionStage.Preparing);
                await PrepareAsync(key, spec, configuration, folder, cancel);
            }

            RequireProgram(key, spec, configuration, folder);
            DiskSync.Flush(folder);
            Folders.Finish(key);
        }
        catch (IOException failure)
        {
            throw ArtifactException.Of(failure, $"{key} could not be installed", folder);
        }
    }

    private void Unpack(string folder, ComponentSpec spec, string? artifact)
    {
        DurableFile.CreateFolder(self.Paths.Versions);
        DurableFile.CreateFolder(Path.GetDirectoryName(folder)!);
        var unfinished = folder + VersionFolders.Unfinished;
        WholeFolder.Delete(unfinished);
        WholeFolder.Delete(folder);
        try
        {
            DurableFile.CreateFolder(unfinished);
            Fill(unfinished, folder, spec, artifact);
        }
        catch (Exception failure) when (failure is ArtifactException or IOException or UnauthorizedAccessException)
        {
            // Frees the space of the partly unpacked version.
            WholeFolder.Delete(unfinished);
            throw;
        }

        Directory.Move(unfinished, folder);
    }

    private void Fill(string unfinished, string folder, ComponentSpec spec, string? artifact)
    {
        if (spec.Image is not null)
        {
            var facts = images!.Load(artifact!, spec);
            new OwnedImages(self.Paths).MarkUsed(facts.Id);
            var places = ImageData.Collect(artifact!, NodeImages.Targets(spec.Image.Data, facts.Volumes, spec.Folders), unfinished);
            (facts with { Places = places }).Write(unfinished);
            return;
        }

        if (artifact is not null)
        {
            Unpacker.Unpack(artifact, spec.Artifact!, unfinished, limits);
        }

        if (spec.User is { } user)
        {
            HomeFolders.OpenWays(self.Paths.Data, Path.GetDirectoryName(folder)!);
            if (spec.Prepare.Count > 0)
            {
                // Prepare steps run as this user and write into the folder.
                UserAccount.Find(user).Own(unfinished, withContents: true);
            }
        }

        // Permissions are opened last, so that no other user can enter the folder while root writes to it.
        File.SetUnixFileMode(unfinished, (UnixFileMode)0b111_101_101);
    }

    /// <summary>
    /// Checks that the executable exists, so that a typo is found before the previous version stops. Paths with per-instance
    /// variables and files in the instance's data are only checked at start.
    /// </summary>
    private void RequireProgram(VersionKey key, ComponentSpec spec, Configuration configuration, string folder)
    {
        var environment = StartOrders.EnvironmentOfPrepare(key, spec, self, configuration);
        var program = spec.Command.Count > 0 ? StartOrders.Replace(spec.Command[0], environment, configuration.Values) : "";
        if (spec.Image is not null || program.Contains("${", StringComparison.Ordinal) || !(program.StartsWith('/') || (spec.Artifact is not null && program.Length > 0)))
        {
            return;
        }

        try
        {
            ProgramPath.Find(program, folder, environment["PATH"], Wording.Of(spec, environment, configuration));
        }
        catch (FileNotFoundException missing)
        {
            throw new ArtifactException(missing.Message);
        }
    }

    private async Task PrepareAsync(VersionKey key, ComponentSpec spec, Configuration configuration, string folder, CancellationToken cancel)
    {
        var environment = StartOrders.EnvironmentOfPrepare(key, spec, self, configuration);
        environment.TryAdd("HOME", folder);
        Directory.CreateDirectory($"{self.Paths.Logs}/{key.Component}");
        for (var number = 1; number <= spec.Prepare.Count; number++)
        {
            var step = spec.Prepare[number - 1];
            var output = $"{self.Paths.Logs}/{key.Component}/prepare-{key.Version}-{number}.log";
            var command = step.Command.Select(word => StartOrders.Replace(word, environment, configuration.Values));
            if (await RunAsync(step with { Command = [.. command] }, environment, folder, spec.User, output, cancel) is { } problem)
            {
                throw new ArtifactException($"Prepare step {number} of {spec.Prepare.Count} ({step.Command[0]}) {Wording.Of(spec, environment, configuration).Of(problem)}. Its output is in {output} on this node.");
            }
        }
    }

    private async Task<string?> RunAsync(
        PrepareStep step, SortedDictionary<string, string> environment, string folder, string? user, string output, CancellationToken cancel)
    {
        try
        {
            List<string> command = [.. step.Command];
            command[0] = ProgramPath.Find(command[0], folder, environment["PATH"]);
            var outcome = await new BoundedCommand(command, environment, folder)
            {
                Driver = driver, User = user, Timeout = TimeSpan.FromMilliseconds(step.TimeoutMs), OutputFile = output, MaxOutput = MaxPrepareOutput,
            }.RunAsync(cancel);
            return outcome.ExitCode switch
            {
                null => $"did not finish within {step.TimeoutMs} ms and was killed",
                0 => null,
                var code => $"exited with code {code}",
            };
        }
        catch (Exception failure) when (failure is FileNotFoundException or Win32Exception or DriverException)
        {
            return $"could not be started: {failure.Message}";
        }
    }
}
