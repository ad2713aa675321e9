using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Pryvd.Hosting;

namespace Pryvd.Backup;

/// <summary>Makes restic forget data that the repository has lost. It does not store data again that its index lists.</summary>
internal sealed partial class RepositoryRepair(Repository repository, Action<string> report)
{
    /// <summary>The subfolder of a repository for its damaged files. Their other data may still be good.</summary>
    private const string DamagedFolder = "damaged";

    private const int MaxChangedFiles = 500;

    /// <inheritdoc cref="BackupTaskSpec.SafetyFolder"/>
    public string SafetyFolder { get; init; } = "";

    private Restic Restic => new(repository) { ReportWaiting = report };

    /// <param name="findsChangedFiles">Whether all data is read. Otherwise only missing files are found.</param>
    public async Task RunAsync(bool findsChangedFiles, CancellationToken cancel)
    {
        try
        {
            if (findsChangedFiles && await FindChangedFilesAsync(cancel) is { Count: > 0 } changed)
            {
                await RemoveAsync(changed, cancel);
            }

            // Restic 0.16 calls this 'repair index', and still accepts the old name.
            report("repairing the index of the repository");
            await Restic.QueryAsync(["rebuild-index"], cancel);
        }
        catch (Exception failure) when (failure is ResticException or IOException or UnauthorizedAccessException)
        {
            // New data is still worth saving, and the alert stays.
            report($"the repository was not repaired: {failure.Message}");
        }
    }

    private async Task<IReadOnlyCollection<string>> FindChangedFilesAsync(CancellationToken cancel)
    {
        report("reading the whole repository to find the damaged files");
        var changed = new HashSet<string>(StringComparer.Ordinal);
        var restic = new Restic(repository)
        {
            OnError = line =>
            {
                if (ChangedFile().Match(line) is { Success: true } match && changed.Count < MaxChangedFiles)
                {
                    changed.Add(match.Groups["id"].Value);
                }
            },
        };
        try
        {
            // This can take hours, during which a lock would keep all uploads out.
            await restic.RunAsync(["check", "--read-data", "--no-lock"], "/", _ => { }, cancel);
        }
        catch (ResticException failure)
        {
            report($"{changed.Count} files may have changed: {failure.Message}");
        }

        return await ConfirmAsync(changed, cancel);
    }

    /// <summary>
    /// Returns the files that the repository really has with wrong content. Restic reports an interrupted download in the same
    /// words, and its repair drops whatever it cannot read. Only two complete downloads with the same wrong hash count.
    /// </summary>
    internal async Task<IReadOnlyCollection<string>> ConfirmAsync(IEnumerable<string> ids, CancellationToken cancel)
    {
        var damaged = new List<string>();
        foreach (var id in ids)
        {
            if (await TryHashAsync(id, cancel) is { } hash && hash != id && await TryHashAsync(id, cancel) == hash)
            {
                damaged.Add(id);
            }
        }

        return damaged;
    }

    private async Task<string?> TryHashAsync(string id, CancellationToken cancel)
    {
        using var content = new MemoryStream();
        try
        {
            await new Restic(repository) { Output = content }.RunAsync(
                ["cat", "pack", id, "--no-lock", "--no-cache"],
                "/",
                _ => { },
                cancel
            );
        }
        catch (ResticException failure)
        {
            report($"file {id[..8]} stays as it is, because it could not be downloaded: {failure.Message}");
            return null;
        }

        return Convert.ToHexStringLower(SHA256.HashData(content.GetBuffer().AsSpan(0, (int)content.Length)));
    }

    private async Task RemoveAsync(IReadOnlyCollection<string> ids, CancellationToken cancel)
    {
        var folder = Environment.GetEnvironmentVariable(Repository.LocationVariable) is ['/', ..] path ? path : null;
        var damaged = folder is null ? SafetyFolder : $"{folder}/{DamagedFolder}";
        if (ResticOutput.RepairsPacks(await Restic.QueryAsync(["version"], cancel)))
        {
            // Restic copies each file to its working directory first, and fails if that name exists. The copy is all that remains
            // of a part whose download fails during the repair.
            var copies = $"{damaged}/{Guid.NewGuid():N}";
            Directory.CreateDirectory(copies);
            report($"the damaged files are kept in {copies}");
            using var freeSpace = new FreeSpaceGuard(copies, cancel);
            try
            {
                await Restic.RunAsync(["repair", "packs", .. ids], copies, _ => { }, freeSpace.Token);
            }
            catch (OperationCanceledException) when (freeSpace.AbortReason is { } shortage)
            {
                throw new IOException(shortage);
            }
        }
        else if (folder is not null)
        {
            Directory.CreateDirectory(damaged);
            foreach (var id in ids)
            {
                File.Move($"{folder}/data/{id[..2]}/{id}", $"{damaged}/{id}", overwrite: true);
            }
        }
        else
        {
            report("removing them from a server needs restic 0.17 or later");
        }
    }

    [GeneratedRegex("Pack ID does not match, want (?<id>[0-9a-f]{64})|pack (?<id>[0-9a-f]{64}) contains")]
    private static partial Regex ChangedFile();
}
