import Core
package import Metadata
package import Networking
import Synchronization
package import System

extension ListenerSecurity {
    /// Ends the logins whose user or delegation token `publication` takes away. Called on `loop`.
    package func endLogins(
        revokedBy publication: MetadataPublication, on network: Network, metadata: PublishedMetadata, loop: EventLoop
    ) {
        guard !publication.delta.deletedScramUsers.isEmpty || publication.delta.hasChangedDelegationTokens else {
            return
        }
        let endOffset = publication.image.lastOffset + 1
        // Until the change is published, a client could log in again.
        metadata.whenPublished(upTo: endOffset, on: loop) {
            guard metadata.current.endOffset >= endOffset else {
                loop.execute { self.endLogins(revokedBy: publication, on: network, metadata: metadata, loop: loop) }
                return
            }
            // Without their connections, nodes could not take the request that restores their user.
            let deleted = publication.delta.deletedScramUsers.subtracting(self.ownUsers.withLock { $0 })
            network.closeAccepted { $0.review(deletedUsers: deleted, image: metadata.current.image) }
        }
    }
}

extension Connection {
    /// Why the login has ended; nil if it lasts. A session ends no later than its token. Only on the loop.
    fileprivate func review(deletedUsers: Set<ExactText>, image: MetadataImage) -> CloseReason? {
        guard let state = self.loginState, let login = state.done else { return nil }
        guard let id = state.tokenID else {
            let isDeleted = login.mechanism.scram != nil && deletedUsers.contains(ExactText(login.name))
            return isDeleted ? .authenticationFailed("the user was deleted") : nil
        }
        guard let token = image.delegationTokens[id], !token.isExpired(at: self.loop.clock.wall) else {
            return .authenticationFailed("the delegation token has ended")
        }
        let rest = Interval.milliseconds(token.expirationTimestamp - self.loop.clock.wall)
        self.sessionEnd = min(self.sessionEnd, self.loop.now + rest)
        return nil
    }
}
