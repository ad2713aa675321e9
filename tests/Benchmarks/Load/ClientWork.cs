using System.Net;
using Benchmarks.Load.Wire;

namespace Benchmarks.Load;

/// <summary>The requests that one client sends to one member, repeated in this order.</summary>
/// <param name="Check">Called with every response message. Throws if the response is wrong.</param>
internal sealed record ClientWork(EndPoint To, UnaryRequest[] Requests, Action<ReadOnlySpan<byte>> Check);
