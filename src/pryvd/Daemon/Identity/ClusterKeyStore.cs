using Pryvd.Hosting;

namespace Pryvd.Identity;

/// <summary>
/// Stores the CA key and the cluster's encryption key (sealing key) in identity/custody/. Only voters store these keys.
/// </summary>
public sealed class ClusterKeyStore(string path)
{
    // The path of the cluster's encryption key. This file is written last, so its presence implies that ca.key exists too.
    private readonly string _sealingPath = Path.Combine(path, "cluster-sealing.key");
    private readonly string _authorityPath = Path.Combine(path, "ca.key");

    public bool Exists => File.Exists(_sealingPath);

    /// <summary>Stores the keys after verifying that they belong to this cluster.</summary>
    /// <exception cref="IdentityException">
    /// The CA key does not match the CA certificate, or the key for encrypting secrets is malformed.
    /// </exception>
    public void Store(ClusterKeys keys, byte[] authorityCertificate)
    {
        using var authority = ClusterAuthority.Load(authorityCertificate, keys.AuthorityKey);
        using var sealing = new ClusterSealer(keys.SealingKey);
        DurableFile.CreateFolder(path);
        KeyFile.WriteKey(_authorityPath, keys.AuthorityKey);
        KeyFile.Write(_sealingPath, keys.SealingKey);
    }

    /// <exception cref="IdentityException">A key file is missing, damaged, or accessible to other users.</exception>
    public ClusterKeys Load() => new(KeyFile.ReadKey(_authorityPath), KeyFile.Read(_sealingPath));

    /// <summary>Deletes the keys when this node is no longer a voter.</summary>
    public void Drop()
    {
        if (Directory.Exists(path))
        {
            DurableFile.Delete(_sealingPath);
            DurableFile.Delete(_authorityPath);
            DirectoryTree.Delete(path);
            DurableFile.Flush(Path.GetDirectoryName(path)!);
        }
    }
}
