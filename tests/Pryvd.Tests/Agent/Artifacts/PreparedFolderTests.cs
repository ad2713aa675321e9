using System.Security.Cryptography;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model.Components;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Agent.Data;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Artifacts;

/// <summary>
/// An unpacked version is handed over to the user who runs its prepare steps only after root has finished working in it.
/// </summary>
public sealed class PreparedFolderTests : IDisposable
{
    private const int Folders = 20;
    private const int FilesOfEach = 500;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [RootFact]
    [Trait("Length", "Slow")]
    public async Task A_process_of_the_user_cannot_redirect_root_with_symlinks_while_the_version_is_installed()
    {
        var content = Archives.TarGz([
            .. Enumerable
                .Range(0, Folders * FilesOfEach)
                .Select(number => Archives.File($"d{number / FilesOfEach}/{number}", "x")),
        ]);
        var artifact = new ArtifactRef(
            Convert.ToHexStringLower(SHA256.HashData(content)),
            content.Length,
            ArtifactFormat.TarGz,
            "core.tar.gz"
        );
        var spec = Make.Spec("core") with { Artifact = artifact, User = "nobody", Prepare = [new PrepareStep(["true"], 5_000)] };
        var (key, paths, nobody) = (
            VersionKey.For(Make.Assignment(Make.Core0, 1, spec)),
            new AgentPaths(_folder.Path),
            UserAccount.Find("nobody").User
        );
        var machine = Directory.CreateDirectory(_folder.In("machine")).FullName;
        File.WriteAllText($"{machine}/precious", "");
        HomeFolders.AllowTraversal(_folder.Path, $"{paths.Versions}/core");
        using var fetcher = new ArtifactFetcher(await StoreAsync(content, artifact), _ => []);

        using var attacker = Sh.Start(
            $"cd {paths.Versions}/core; while :; do for d in {key.Version}-{key.Content}.new/d*; do [ -h $d ] || "
                + $"! mv $d $d.away || ln -s {machine} $d; done; done 2>/dev/null",
            nobody
        );
        try
        {
            await new VersionInstaller(
                new AgentSelf(World.Self, "run", "n1", "dc1", "127.0.0.1", "/s", paths),
                fetcher,
                UnpackLimits.Default
            ).InstallAsync(key, spec, Configuration.None, _ => { }, CancellationToken.None);
        }
        finally
        {
            attacker.Kill(entireProcessTree: true);
            await attacker.WaitForExitAsync();
        }

        Assert.Equal(
            (0u, 0u, nobody),
            (UserAccount.OwnerOf(machine), UserAccount.OwnerOf($"{machine}/precious"), UserAccount.OwnerOf(paths.Version(key)))
        );
    }

    private async Task<ArtifactStore> StoreAsync(byte[] content, ArtifactRef artifact)
    {
        var store = new ArtifactStore(_folder.In("artifacts"), 1 << 30, _ => true);
        using var intake = store.OpenWriter(artifact.Sha256, artifact.Size);
        intake.Write(content);
        await intake.FinishAsync(CancellationToken.None);
        return store;
    }
}
