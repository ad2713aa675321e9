using Google.Protobuf;

namespace Pryvd.Model;

/// <summary>A node's certificate, as issued by the cluster's authority.</summary>
/// <param name="Serial">Serial number in lower-case hexadecimal.</param>
/// <param name="KeyHash">
/// SHA-256 of the public key in the certificate request, used to recognize a retry of the same request.
/// </param>
/// <param name="NotAfterMs">Expiry time in Unix milliseconds.</param>
public sealed record Certificate(string Serial, ByteString KeyHash, ByteString Der, long NotAfterMs);
