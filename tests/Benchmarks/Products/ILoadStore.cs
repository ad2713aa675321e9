using System.Net;
using Benchmarks.Load.Wire;

namespace Benchmarks.Products;

/// <summary>Builds the requests that a load sends to one member.</summary>
internal interface ILoadStore
{
    /// <summary>The deadline that is sent to the server.</summary>
    const int TimeoutSeconds = 10;

    EndPoint Address { get; }

    /// <summary>A write that is answered once it is committed.</summary>
    UnaryRequest Put(string key);

    /// <summary>A linearizable read.</summary>
    UnaryRequest Get(string key);

    /// <summary>Returns the size of the value in a response to <see cref="Get"/>, or 0 if there is no value.</summary>
    int ValueBytes(ReadOnlySpan<byte> answer);
}
