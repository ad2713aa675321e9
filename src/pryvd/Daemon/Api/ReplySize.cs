using Grpc.Core;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Keeps replies within the default message size limit of gRPC clients.</summary>
internal static class ReplySize
{
    /// <summary>4 MiB, minus a margin for the other fields of the reply.</summary>
    public const int MaxBytes = (4 << 20) - (64 << 10);

    // Bytes for the protobuf tag and length prefix of one item.
    private const int ItemOverhead = 8;

    /// <summary>Returns the leading items that fit into one reply. The first item is always included.</summary>
    /// <param name="usedBytes">Bytes that the reply already contains.</param>
    public static List<T> TakeFitting<T>(IEnumerable<T> items, Func<T, int> bytesOf, long usedBytes = 0)
    {
        var fitting = new List<T>();
        var total = usedBytes;
        foreach (var item in items)
        {
            total += bytesOf(item) + ItemOverhead;
            if (total > MaxBytes && fitting.Count > 0)
            {
                break;
            }

            fitting.Add(item);
        }

        return fitting;
    }

    /// <summary>Throws if a reply that cannot be paged is too large.</summary>
    public static void Require(long bytes, string what, string advice)
    {
        if (bytes > MaxBytes)
        {
            throw new RpcException(
                new Status(
                    StatusCode.ResourceExhausted,
                    $"{what} has {bytes} bytes, but a response is limited to {MaxBytes}; {advice}."
                )
            );
        }
    }

    /// <summary>Validates a requested page size. Zero selects the default.</summary>
    public static int Limit(int requested, int defaultLimit, int max, string field) =>
        requested switch
        {
            0 => defaultLimit,
            < 0 => throw Errors.Invalid($"{field} is {requested}; specify a number from 1 to {max}, or omit it."),
            _ when requested > max => throw Errors.Invalid(
                $"{field} is {requested}, but at most {max} are returned at a time; request the rest in further calls."
            ),
            _ => requested,
        };
}
