using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Pryvd.Rpc;

/// <summary>Gives a server buffers of 64 KiB. With Kestrel's own, an upload needs two system calls for every 4 KiB.</summary>
internal sealed class LargeBlockPool : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    public override int MaxBufferSize => 64 << 10;

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(Math.Max(minBufferSize, MaxBufferSize));

    protected override void Dispose(bool disposing) { }
}
