using System.Net;
using Benchmarks.Etcd;
using Benchmarks.Load.Wire;
using Google.Protobuf;

namespace Benchmarks.Products;

internal sealed class EtcdLoadStore(Uri address) : ILoadStore
{
    private static readonly ByteString Value = ByteString.CopyFromUtf8(TestValue.Json);
    private static readonly byte[] PutHead = RequestHead.Encode("/etcdserverpb.KV/Put", ILoadStore.TimeoutSeconds);
    private static readonly byte[] RangeHead = RequestHead.Encode("/etcdserverpb.KV/Range", ILoadStore.TimeoutSeconds);

    public EndPoint Address => new IPEndPoint(IPAddress.Parse(address.Host), address.Port);

    public UnaryRequest Put(string key) => new(PutHead, new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = Value });

    public UnaryRequest Get(string key) => new(RangeHead, new RangeRequest { Key = ByteString.CopyFromUtf8(key) });

    public int ValueBytes(ReadOnlySpan<byte> answer)
    {
        var reply = RangeResponse.Parser.ParseFrom(answer);
        return reply.Kvs.Count == 0 ? 0 : reply.Kvs[0].Value.Length;
    }
}
