using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace Pryvd.Backup;

/// <summary>Makes restic forget data that the repository has lost. It does not store data again that its index lists.</summary>
internal sealed partial class RepositoryRepair(Repository repository, Action<string> report)
{
    /// <summary>The subfolder of a repository for the files that restic cannot repair. Their other data may still be good.</summary>
    private const string DamagedFolder = "damaged";

    private const int MaxChangedFiles = 500;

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
            report($"{changed.Count} files have changed: {failure.Message}");
        }

        return changed;
    }

    private async Task RemoveAsync(IReadOnlyCollection<string> ids, CancellationToken cancel)
    {
        if (ResticOutput.RepairsPacks(await Restic.QueryAsync(["version"], cancel)))
        {
            // Restic leaves a copy of each file in its working directory, which must not be the instance's data folder.
            var scratch = Directory.CreateTempSubdirectory("pryvd-repair-");
            try
            {
                await Restic.RunAsync(["repair", "packs", .. ids], scratch.FullName, _ => { }, cancel);
            }
            finally
            {
                Array.ForEach(scratch.GetFiles(), file => file.Delete());
                scratch.Delete();
            }
        }
        else if (Environment.GetEnvironmentVariable(Repository.LocationVariable) is ['/', ..] folder)
        {
            foreach (var id in ids)
            {
                var file = $"{folder}/data/{id[..2]}/{id}";
                if (Convert.ToHexStringLower(SHA256.HashData(await File.ReadAllBytesAsync(file, cancel))) != id)
                {
                    File.Move(file, $"{Directory.CreateDirectory($"{folder}/{DamagedFolder}").FullName}/{id}", overwrite: true);
                }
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
