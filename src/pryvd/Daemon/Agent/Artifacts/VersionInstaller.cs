using System.Collections.Concurrent;
using System.ComponentModel;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Images;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Installs a component version on this node: fetches its artifact, unpacks the artifact and runs the prepare steps. Each of
/// these steps is done only once.
/// </summary>
/// <param name="driver">Runs prepare steps. If null, the daemon runs them itself.</param>
/// <param name="images">Loads container images.</param>
internal sealed class VersionInstaller(
    AgentSelf self,
    ArtifactFetcher fetcher,
    UnpackLimits limits,
    IDriver? driver = null,
    NodeImages? images = null
)
{
    private const int MaxPrepareLogs = 100;

    private const int MaxPrepareOutput = 1 << 20;

    private readonly Lock _tidying = new();
    private readonly ConcurrentDictionary<VersionKey, Task> _installing = new();

    public VersionFolders Folders { get; } = new(self.Paths);

    /// <summary>
    /// Returns how long to keep a component version (see <see cref="Prune"/>). If set, old versions are deleted before a download
    /// when the disk is nearly full.
    /// </summary>
    public Func<string, string, VersionRetention>? StayOf { get; init; }

    /// <summary>Installs the version unless it is already installed.</summary>
    /// <param name="configuration">The variables that the component's prepare steps may reference.</param>
    /// <param name="onStage">Called when fetching starts and when preparing starts.</param>
    /// <exception cref="ArtifactException">The version could not be installed.</exception>
    public async Task InstallAsync(
        VersionKey key,
        ComponentSpec spec,
        Configuration configuration,
        Action<VersionStage> onStage,
        CancellationToken cancel
    )
    {
        // A failover can need a version that is still being preloaded.
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        while (!_installing.TryAdd(key, done.Task))
        {
            await _installing.GetValueOrDefault(key, Task.CompletedTask).WaitAsync(cancel);
        }

        try
        {
            var folder = self.Paths.Version(key);
            if (!Folders.Acquire(key) || (spec.Image is not null && !await Task.Run(() => images!.Has(folder), cancel)))
            {
                await InstallAsync(key, spec, configuration, folder, onStage, cancel);
            }
        }
        finally
        {
            Folders.Release(key);
            _installing.TryRemove(key, out _);
            done.SetResult();
        }
    }

    /// <summary>Installs the versions of an instance that has not started here yet. Those with prepare steps are left to its start.</summary>
    /// <exception cref="ArtifactException">A version could not be installed.</exception>
    public async Task InstallAheadAsync(Assignment instance, CancellationToken cancel)
    {
        foreach (var part in PartAssignments.For(instance).Where(part => part.Spec.Prepare.Count == 0))
        {
            await InstallAsync(VersionKey.For(part), part.Spec, Configuration.None, _ => { }, cancel);
        }
    }

    /// <summary>Deletes versions that are no longer needed.</summary>
    /// <param name="retentionOf">
    /// Given a component name and a version's content hash, returns how long to keep that version.
    /// </param>
    /// <exception cref="IOException">A folder could not be deleted.</exception>
    public void Prune(Func<string, string, VersionRetention> retentionOf)
    {
        lock (_tidying)
        {
            Folders.Prune(retentionOf, folder => images?.Forget(folder, new OwnedImages(self.Paths)));
        }
    }

    private async Task InstallAsync(
        VersionKey key,
        ComponentSpec spec,
        Configuration configuration,
        string folder,
        Action<VersionStage> onStage,
        CancellationToken cancel
    )
    {
        try
        {
            if (StayOf is { } retentionOf && spec.Artifact is { } next && ArtifactStore.IsGettingFull(self.Paths.Data, next.Size))
            {
                await Task.Run(() => Prune(retentionOf), cancel);
            }

            var artifact = spec.Artifact is { } reference
                ? await fetcher.FetchAsync(reference, () => onStage(VersionStage.Fetching), cancel)
                : null;
            var bundles = new Dictionary<string, string>(StringComparer.Ordinal);
            foreach (var archive in spec.Bundles.SelectMany(bundle => bundle.Artifacts))
            {
                bundles[archive.Sha256] = await fetcher.FetchAsync(archive, () => onStage(VersionStage.Fetching), cancel);
            }

            if (spec.Image is not null)
            {
                onStage(VersionStage.Preparing);
            }

            await fetcher.Store.WithSpaceAsync(() => Task.Run(() => Unpack(key, spec, artifact, bundles), cancel));
            if (spec.Prepare.Count > 0)
            {
                onStage(VersionStage.Preparing);
                await PrepareAsync(key, spec, configuration, folder, cancel);
            }

            RequireExecutable(key, spec, configuration, folder);
            DurableFile.FlushAll(folder);
            Folders.MarkReady(key);
        }
        catch (IOException failure)
        {
            throw ArtifactException.FromWriteFailure(failure, $"{key} could not be installed", folder);
        }
    }

    /// <param name="bundles">The paths of the stored archives that contain the component's file bundles, by hash.</param>
    private void Unpack(VersionKey key, ComponentSpec spec, string? artifact, Dictionary<string, string> bundles)
    {
        var folder = self.Paths.Version(key);
        DurableFile.CreateFolder(self.Paths.Versions);
        DurableFile.CreateFolder(Path.GetDirectoryName(folder)!);
        var staging = folder + VersionFolders.StagingSuffix;
        DirectoryTree.Delete(staging);
        DirectoryTree.Delete(folder);
        try
        {
            DurableFile.CreateFolder(staging);
            Fill(staging, folder, spec, artifact);
            foreach (var bundle in spec.Bundles.DistinctBy(bundle => bundle.Sha256))
            {
                var others = VersionFolders.ReadyOf(self.Paths, key.Component);
                UnpackedBundle.Unpack(
                    bundles[bundle.Sha256],
                    bundle.Sha256,
                    staging,
                    bundles.GetValueOrDefault(bundle.BaseSha256),
                    others
                );
            }
        }
        catch (Exception failure) when (failure is ArtifactException or IOException or UnauthorizedAccessException)
        {
            // Frees the space of the partly unpacked version.
            DirectoryTree.Delete(staging);
            throw;
        }

        Directory.Move(staging, folder);
    }

    private void Fill(string staging, string folder, ComponentSpec spec, string? artifact)
    {
        if (spec.Image is not null)
        {
            var image = images!.Load(artifact!, spec);
            new OwnedImages(self.Paths).MarkUsed(image.Id);
            var dataPaths = ImageData.Collect(
                artifact!,
                NodeImages.Targets(spec.Image.Data, image.Volumes, spec.Folders),
                staging
            );
            (image with { Places = dataPaths }).Write(staging);
            return;
        }

        if (artifact is not null)
        {
            Unpacker.Unpack(artifact, spec.Artifact!, staging, limits);
        }

        if (spec.User is { } user)
        {
            HomeFolders.AllowTraversal(self.Paths.Data, Path.GetDirectoryName(folder)!);
            if (spec.Prepare.Count > 0)
            {
                // The component's prepare steps run as the component's Unix user and must be able to write into the folder.
                UserAccount.Find(user).Chown(staging, recursive: true);
            }
        }

        // Permissions are relaxed last, so that no other user can enter the folder while root writes to it.
        File.SetUnixFileMode(staging, (UnixFileMode)0b111_101_101);
    }

    /// <summary>
    /// Checks that the component's executable exists, so that a typo is found before the previous version is stopped. The check
    /// is left until the instance starts if the path contains a per-instance variable or points into the instance's data folder.
    /// </summary>
    private void RequireExecutable(VersionKey key, ComponentSpec spec, Configuration configuration, string folder)
    {
        var environment = StartRequestBuilder.EnvironmentOfPrepare(key, spec, self, configuration);
        var executable =
            spec.Command.Count > 0 ? StartRequestBuilder.Interpolate(spec.Command[0], environment, configuration.Values) : "";
        if (
            spec.Image is not null
            || executable.Contains("${", StringComparison.Ordinal)
            || !(executable.StartsWith('/') || (spec.Artifact is not null && executable.Length > 0))
        )
        {
            return;
        }

        try
        {
            ExecutablePath.Find(executable, folder, environment["PATH"], Redactor.Create(spec, environment, configuration));
        }
        catch (FileNotFoundException missing)
        {
            throw new ArtifactException(missing.Message);
        }
    }

    private async Task PrepareAsync(
        VersionKey key,
        ComponentSpec spec,
        Configuration configuration,
        string folder,
        CancellationToken cancel
    )
    {
        var environment = StartRequestBuilder.EnvironmentOfPrepare(key, spec, self, configuration);
        environment.TryAdd("HOME", folder);
        var earlier = Directory.CreateDirectory($"{self.Paths.Logs}/{key.Component}").GetFiles("prepare-*.log");
        foreach (var file in earlier.OrderByDescending(file => file.LastWriteTimeUtc).Skip(MaxPrepareLogs))
        {
            file.Delete();
        }

        for (var number = 1; number <= spec.Prepare.Count; number++)
        {
            var step = spec.Prepare[number - 1];
            var output = $"{self.Paths.Logs}/{key.Component}/prepare-{key.Version}-{number}.log";
            var command = step.Command.Select(argument =>
                StartRequestBuilder.Interpolate(argument, environment, configuration.Values)
            );
            if (await RunAsync(step with { Command = [.. command] }, environment, folder, spec.User, output, cancel) is { } error)
            {
                throw new ArtifactException(
                    $"Prepare step {number} of {spec.Prepare.Count} ({step.Command[0]}) "
                        + $"{Redactor.Create(spec, environment, configuration).Redact(error)}. Its output is in {output} on "
                        + "this node."
                );
            }
        }
    }

    private async Task<string?> RunAsync(
        PrepareStep step,
        SortedDictionary<string, string> environment,
        string folder,
        string? user,
        string output,
        CancellationToken cancel
    )
    {
        try
        {
            List<string> command = [.. step.Command];
            command[0] = ExecutablePath.Find(command[0], folder, environment["PATH"]);
            var outcome = await new BoundedCommand(command, environment, folder)
            {
                Driver = driver,
                User = user,
                Timeout = TimeSpan.FromMilliseconds(step.TimeoutMs),
                OutputFile = output,
                MaxOutput = MaxPrepareOutput,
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
