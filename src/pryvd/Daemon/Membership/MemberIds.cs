using System.Security.Cryptography;
using Pryv.Consensus;

namespace Pryvd.Membership;

/// <summary>Generates random member and node ids, which are never reused.</summary>
internal static class MemberIds
{
    public static MemberId New() => new(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)) | 1);

    public static string NewNodeId() => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8));
}
