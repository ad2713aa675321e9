using System.Buffers.Binary;
using System.Text;

namespace Pryvd.Identity;

/// <summary>
/// Associated data that binds an encrypted value to its purpose. The context is authenticated but not stored, so decryption
/// requires the same context. Each field is prefixed by its length, so ("a", "bc") and ("ab", "c") are different contexts.
/// </summary>
public sealed class SealContext
{
    private readonly byte[] _bytes;

    private SealContext(params string[] fields) => _bytes = fields.SelectMany(Encode).ToArray();

    internal ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>
    /// Returns the encryption context for a variable, so that its encrypted value cannot be decrypted as the value of another
    /// variable or scope.
    /// </summary>
    public static SealContext Variable(string scope, string key) => new("variable", scope, key);

    /// <summary>Returns the encryption context for a secret that is sent to one node for one purpose.</summary>
    public static SealContext ForNode(CertifiedName node, string purpose) => new("node", node.Uri, purpose);

    /// <summary>
    /// Returns the encryption context that is used when the cluster's keys are encrypted with the recovery key.
    /// </summary>
    public static SealContext ForClusterKeys(string clusterId) => new("custody", clusterId);

    private static byte[] Encode(string part)
    {
        var encoded = new byte[sizeof(int) + Encoding.UTF8.GetByteCount(part)];
        BinaryPrimitives.WriteInt32BigEndian(encoded, encoded.Length - sizeof(int));
        Encoding.UTF8.GetBytes(part, encoded.AsSpan(sizeof(int)));
        return encoded;
    }
}
