using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Verbs;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>
/// Stores the backup settings in the cluster, and then initializes the repository if necessary. The order matters for two
/// reasons. No repository is created if the cluster rejects the settings, and the cluster has stored the key before anything is
/// encrypted with it.
/// </summary>
/// <param name="currentSettings">The current backup settings by key, without JSON quotes.</param>
internal sealed class BackupConfigurator(Call call, IReadOnlyDictionary<string, string> currentSettings)
{
    /// <summary>Lines for the user about the settings that <see cref="SetAsync"/> added.</summary>
    public IReadOnlyList<string> Remarks { get; private set; } = [];

    /// <returns>Whether the repository was created.</returns>
    /// <exception cref="ResticException">The repository cannot be opened. Nothing was changed.</exception>
    /// <exception cref="CliException">The repository cannot be created. The previous settings are in effect.</exception>
    public async Task<bool> SetAsync(Repository repository, IReadOnlyList<VarAssignment> settings, SftpKeys? ssh)
    {
        var copies = BackupLocationOptions.CatalogOf(call, repository);
        var isNew = !await ExistsAsync(copies, settings, ssh);
        if (isNew && repository.Environment[Repository.LocationVariable] is ['/', ..] folder)
        {
            RequireWritable(folder);
        }

        // The cluster counts only the backups that are newer than this variable, and the new repository has none.
        if (isNew && settings.All(item => item.Key != BackupSettings.ToKey))
        {
            var location = JsonValue.Create(currentSettings[BackupSettings.ToKey]).ToJsonString();
            settings = [.. settings, new VarAssignment { Key = BackupSettings.ToKey, Json = location }];
        }

        var stored = await StoreAsync(settings);
        if (isNew)
        {
            await InitAsync(copies, repository, stored);
        }

        if (ssh is not null)
        {
            Remarks = [.. Remarks, ssh.Instruction, $"They accept only the server's host key {ssh.Fingerprint}."];
        }

        return isNew;
    }

    /// <summary>If the server does not know a new ssh key yet, the cluster stores the key for the next attempt.</summary>
    private async Task<bool> ExistsAsync(IBackupCatalog copies, IReadOnlyList<VarAssignment> settings, SftpKeys? ssh)
    {
        const string keySetting = BackupSettings.EnvironmentPrefix + SftpLocation.KeyVariable;
        try
        {
            return await copies.ExistsAsync(call.Stop);
        }
        catch (ResticException failure) when (ssh is not null)
        {
            if (!currentSettings.ContainsKey(keySetting))
            {
                await VarSet.Send(
                    call,
                    new SetVarsRequest { Scope = ScopeText.Default, Vars = { settings.Where(item => item.Key == keySetting) } }
                );
            }

            await call.Terminal.Error.WriteLineAsync(Visible.Lines(ssh.Instruction));
            throw CliException.Failed(failure.Message, "the backup location was not changed; run the command again afterwards");
        }
    }

    /// <summary>The first setup also turns on weekly restore tests.</summary>
    /// <returns>The settings that were stored.</returns>
    private async Task<IReadOnlyList<VarAssignment>> StoreAsync(IReadOnlyList<VarAssignment> settings)
    {
        var weekly = new VarAssignment { Key = SettingRule.RestoreTest.Key, Json = "\"7d\"" };
        if (!currentSettings.ContainsKey(BackupSettings.ToKey) && !currentSettings.ContainsKey(weekly.Key))
        {
            await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { settings, weekly } });
            var limit = Quantities.FormatApproximateSize(SettingRule.RestoreTestMaxMb.Default << 20);
            Remarks =
            [
                $"Once a week, each project's newest backup is tested as an isolated clone ({weekly.Key}).",
                $"By default, a test downloads at most {limit}, and samples a larger backup ({SettingRule.RestoreTestMaxMb.Key}).",
            ];
            return [.. settings, weekly];
        }

        await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { settings } });
        return settings;
    }

    /// <summary>
    /// Throws if the backup folder is not writable. Called before the settings are stored, because changing the location makes
    /// all earlier backups count as outdated.
    /// </summary>
    private static void RequireWritable(string folder)
    {
        var existing = folder;
        while (!Path.Exists(existing))
        {
            existing = Path.GetDirectoryName(existing)!;
        }

        try
        {
            Directory.CreateDirectory(Path.Combine(existing, $".pryvd-{Guid.NewGuid():N}")).Delete();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CliException.Failed(
                $"Backups cannot be stored in {folder}, because no folder can be created in {existing}: {failure.Message.TrimEnd('.')}. Nothing was changed.",
                "check the path, and that the disk is mounted and writable for you"
            );
        }
    }

    private async Task InitAsync(IBackupCatalog copies, Repository repository, IReadOnlyList<VarAssignment> settings)
    {
        try
        {
            await copies.InitAsync(call.Stop);
        }
        catch (ResticException failure)
        {
            await RollBackAsync(settings);
            throw CliException.Failed(
                failure.Message,
                $"if the repository was created despite the error, its key is {repository.Environment[Repository.KeyVariable]}"
            );
        }
    }

    private async Task RollBackAsync(IReadOnlyList<VarAssignment> settings)
    {
        var previous = settings
            .Where(item => currentSettings.ContainsKey(item.Key))
            .Select(item => new VarAssignment
            {
                Key = item.Key,
                Json =
                    item.Key == SettingRule.AppendOnly.Key
                        ? currentSettings[item.Key]
                        : JsonValue.Create(currentSettings[item.Key]).ToJsonString(),
                Secret = item.Secret,
            })
            .ToList();
        if (previous.Count > 0)
        {
            await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { previous } });
        }

        foreach (var item in settings.Where(item => !currentSettings.ContainsKey(item.Key)))
        {
            await call.Write(
                (id, options) =>
                    call.Daemon.Vars.DeleteVarAsync(
                        new DeleteVarRequest
                        {
                            Scope = ScopeText.Default,
                            Key = item.Key,
                            RequestId = id,
                        },
                        options
                    )
            );
        }
    }
}
