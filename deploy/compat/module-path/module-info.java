/** Requires every library by its module name. These names never change. */
module sample {
  requires io.kaiku.border;
  requires io.kaiku.discovery;
  requires io.kaiku.gossipsub;
  requires io.kaiku.identify;
  requires io.kaiku.kademlia;
  requires io.kaiku.kernel;
  requires io.kaiku.nat;
  requires io.kaiku.netty;
  requires io.kaiku.node;
  requires io.kaiku.overlay;
  requires io.kaiku.queue;
  requires io.kaiku.services;
  requires io.kaiku.simkit;
  requires io.kaiku.streams;
  requires io.kaiku.swarm;
  requires io.kaiku.wire;

  opens sample to
      com.fasterxml.jackson.databind;
}
