using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Verbs;

namespace Pryvd.Cli.Calling;

/// <summary>
/// Stores the backup settings in the cluster and initializes the repository if necessary. The settings are stored first, so that
/// rejected settings create nothing and the cluster has the key before anything is encrypted with it.
/// </summary>
/// <param name="known">The previous settings by key, without JSON quotes.</param>
internal sealed class NewPlace(Call call, IReadOnlyDictionary<string, string> known)
{
    /// <returns>Whether the repository was created.</returns>
    /// <exception cref="ResticException">The repository cannot be opened. Nothing was changed.</exception>
    /// <exception cref="CliException">The repository cannot be created. The previous settings are in effect.</exception>
    public async Task<bool> SetAsync(Repository place, IReadOnlyList<VarAssignment> settings)
    {
        var copies = BackupPlace.CopiesAt(call, place);
        var isNew = !await copies.IsThereAsync(call.Stop);
        if (isNew && place.Environment[Repository.PlaceVariable] is ['/', ..] folder)
        {
            RequireWritable(folder);
        }

        await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { settings } });
        if (isNew)
        {
            await MakeAsync(copies, place, settings);
        }

        return isNew;
    }

    /// <summary>
    /// Checked before the settings change, because only backups made since the location was last set count as current.
    /// </summary>
    private static void RequireWritable(string folder)
    {
        var there = folder;
        while (!Path.Exists(there))
        {
            there = Path.GetDirectoryName(there)!;
        }

        try
        {
            Directory.CreateDirectory(Path.Combine(there, $".pryvd-{Guid.NewGuid():N}")).Delete();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CliException.Failed(
                $"Backups cannot go to {folder}, because no folder can be created in {there}: {failure.Message.TrimEnd('.')}. Nothing was changed.",
                "check the name, and that its disk is mounted and writable for you");
        }
    }

    private async Task MakeAsync(Copies copies, Repository place, IReadOnlyList<VarAssignment> settings)
    {
        try
        {
            await copies.MakeAsync(call.Stop);
        }
        catch (ResticException failure)
        {
            await TakeBackAsync(settings);
            throw CliException.Failed(failure.Message, $"if a repository was created there despite the error, its key is {place.Environment[Repository.KeyVariable]}");
        }
    }

    private async Task TakeBackAsync(IReadOnlyList<VarAssignment> settings)
    {
        var former = settings.Where(item => known.ContainsKey(item.Key)).Select(item => new VarAssignment { Key = item.Key, Json = JsonValue.Create(known[item.Key]).ToJsonString(), Secret = item.Secret }).ToList();
        if (former.Count > 0)
        {
            await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { former } });
        }

        foreach (var item in settings.Where(item => !known.ContainsKey(item.Key)))
        {
            await call.Write((id, options) => call.Daemon.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = ScopeText.Default, Key = item.Key, RequestId = id }, options));
        }
    }
}
